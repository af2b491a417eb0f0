import { simulateSeeds } from '../../run-seeds.js';

describe('services with random combinations of all features', function () {
  this.timeout(3_600_000);

  it("keep the guide's promises", () => simulateSeeds('features', { short: 1, full: 24 }, []));
});
