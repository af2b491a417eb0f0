import { simulateSeeds } from '../../run-seeds.js';

describe('an owner who uses every client amid crashes and prunes', function () {
  this.timeout(3_600_000);

  it('finds whatever was written in use, in the trash or in a backup, until seven days after asking for its removal', () =>
    simulateSeeds('owner', { short: 3, full: 60 }, [
      ...['shoal', 'token', 'docker', 'portainer', 'dokploy', 'dashboard'],
      ...['acceptedLosses', 'restoredVolumes', 'expiredEntries'],
    ]));
});
