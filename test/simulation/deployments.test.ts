import { testDeployments } from './deployments.js';
import { scaledSeeds } from './run-seeds.js';

describe('generated stacks', () => {
  testDeployments(scaledSeeds(0.4));
});
