import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Lab } from '../../src/lab/lab.js';
import { startClient } from './lab.js';

/** Starts Debian's docker-registry on the lab's client, for the users of the `htpasswd` file in `folder`. Its settings are `registry.yml` there. */
export function startRegistry(lab: Lab, folder: string, address: string): { stop(): Promise<string> } {
  const config = {
    version: 0.1,
    log: { level: 'error' },
    storage: { filesystem: { rootdirectory: join(folder, 'images') } },
    http: { addr: address },
    auth: { htpasswd: { realm: 'test', path: join(folder, 'htpasswd') } },
  };
  writeFileSync(join(folder, 'registry.yml'), JSON.stringify(config)); // JSON is YAML
  return startClient(lab, ['docker-registry', 'serve', join(folder, 'registry.yml')]);
}
