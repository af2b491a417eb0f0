import { join } from 'node:path';
import { Readable, Writable } from 'node:stream';
import { StringDecoder } from 'node:string_decoder';
import { setTimeout } from 'node:timers/promises';
import { createClient } from '../../../cli/base/client/client.js';
import { storedLogin } from '../../../cli/base/client/registry-auth.js';
import type { CommandContext } from '../../../cli/base/context.js';
import { systemClock } from '../../../model/async/clock.js';
import type { DeployJob } from '../protocol.js';
import type { DaemonConnection } from './daemon-connection.js';
import type { RepositoryFiles } from './repository-files.js';

const lineLength_max = 65_536;

/** The run's log. It passes on whole lines, so that no secret is split. */
export class RunOutput extends Writable {
  readonly #decoder = new StringDecoder();
  #rest = '';

  constructor(
    private readonly daemon: DaemonConnection,
    private readonly files: RepositoryFiles,
  ) {
    super();
  }

  /** Without decrypted values, and with paths from the top of the repository. */
  clean(text: string): string {
    return this.files.mask(text).replaceAll(`${this.files.root}/`, '');
  }

  override _writev(chunks: { chunk: Buffer }[], done: (error?: Error) => void): void {
    const text = this.#rest + this.#decoder.write(Buffer.concat(chunks.map(({ chunk }) => chunk)));
    const end = Math.max(text.lastIndexOf('\n'), text.lastIndexOf('\r')) + 1;
    this.#rest = text.slice(end, end + lineLength_max);
    if (end === 0) done();
    else this.daemon.call('log', this.clean(text.slice(0, end))).then(() => done(), done);
  }
}

/** What the `shoal` command has around it, but only the checkout and the daemon. Compose files can read every variable in it. */
export async function createRunContext(
  job: DeployJob,
  daemon: DaemonConnection,
  files: RepositoryFiles,
  out: RunOutput,
): Promise<CommandContext> {
  const dialer = { connect: () => daemon.connectToAPI(), close() {} };
  let logins: string | undefined = `{"auths": ${job.RegistryLogins || '{}'}}`;
  const context: CommandContext = {
    out,
    err: out,
    input: Readable.from([]),
    env: { PATH: process.env.PATH, PWD: join(files.root, job.settings.Directory) },
    clock: systemClock,
    // Only an ssh:// address takes a dialer.
    client: { ...createClient('ssh://daemon', undefined, { dialer }), host: 'unix:///run/shoal.sock' },
    readFile: async (path) => (logins === undefined ? files.read(path) : Buffer.from(logins)),
    sleep: (delay_ms) => setTimeout(delay_ms),
    onInterrupt: () => () => {},
    close() {},
  };
  // Docker's configuration is read once for a context. After that no path leads to it, so no Compose file can name it.
  await storedLogin(context, 'docker.io');
  logins = undefined;
  return context;
}
