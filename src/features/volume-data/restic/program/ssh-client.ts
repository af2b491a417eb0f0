import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import type { RepositoryAccess } from '../job.js';
import { places } from '../job.js';
import { secretFile } from './secret-file.js';

const fixedOptions = [
  ...['BatchMode=yes', 'IdentitiesOnly=yes', 'StrictHostKeyChecking=yes', 'GlobalKnownHostsFile=/dev/null'],
  ...['UpdateHostKeys=no', 'ConnectTimeout=20', 'ServerAliveInterval=15', 'ServerAliveCountMax=8'],
];
const lastLines = 2;

export interface SSHConnection {
  /** For one run of restic. */
  option: string;
  /** Call it after that run. Returns the last lines of what ssh complained of. */
  end(): string[];
}

/** The ssh that restic starts to reach a repository on SFTP. */
export class SSHClient {
  readonly #options: string[];
  #connections = 0;

  constructor({ key, knownHosts }: NonNullable<RepositoryAccess['ssh']>) {
    this.#options = [
      ...fixedOptions,
      `IdentityFile=${secretFile('key', key)}`,
      `UserKnownHostsFile=${secretFile('hosts', knownHosts)}`,
    ];
  }

  /** ssh logs to a file, because restic may exit before it has passed on ssh's standard error, and with it the reason for a failure. */
  connection(): SSHConnection {
    const log = `${places.secrets}/ssh-${++this.#connections}.log`;
    writeFileSync(log, '');
    return {
      option: `--option=sftp.args=-F /dev/null -E ${log} -o ${this.#options.join(' -o ')}`,
      end() {
        const lines = readFileSync(log, 'utf8').match(/\S.*/g) ?? [];
        rmSync(log);
        return lines.slice(-lastLines);
      },
    };
  }
}
