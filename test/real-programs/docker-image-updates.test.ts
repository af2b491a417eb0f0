import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { testDeploymentsOfFollowers } from '../helpers/image-updates/unchanged-file.js';

// Only the client is real: what it sends is all that tells a deployment from `service update`.
describe('docker stack deploy of a service that follows its image', () => {
  testDeploymentsOfFollowers(async ({ host, api }, line) => {
    const env = { PATH: process.env.PATH, DOCKER_CONFIG: api.folder };
    const { stdout, stderr } = await promisify(execFile)('docker', ['-H', host, ...line.split(/ +/)], { env });
    return stdout + stderr;
  });
});
