import { parseSSHAddress } from '../../cli/base/client/ssh/ssh-address.js';
import { booleanFlag } from '../../cli/base/command-line/flag.js';
import type { CommandContext } from '../../cli/base/context.js';
import { CliError } from '../../cli/base/errors.js';
import { createProgressLines, type ProgressLines } from '../../cli/base/output/progress-lines.js';
import { dataPathPort_default } from '../../model/network/data-path.js';
import { defaultClusterPort } from '../../model/node/cluster-port.js';
import { quoteArgument } from '../../model/shell-words.js';
import { PackageCache } from '../cluster-upgrade/cli/package-cache.js';
import { factsScript, parseServerFacts, type ServerFacts } from './plan/server-facts.js';
import { RemoteServer } from './ssh/remote-server.js';

export const allowExistingFlag = booleanFlag(
  'allow-existing',
  'Set up an ssh:// server even if it runs Docker Swarm, a Compose project or a web server, which keep running',
  { isShoalOnly: true },
);

export const typedCommand = () => ['shoal', ...process.argv.slice(2)].map(quoteArgument).join(' ');

/** Outside a cluster, doctor checks the default ports. Returns the codes of its findings that say nothing about these. */
export function findingsAboutOtherPorts(listenAddress: string, dataPathPort = 0): string[] {
  const areDefault =
    listenAddress.endsWith(`:${defaultClusterPort}`) && [0, dataPathPort_default].includes(dataPathPort);
  return areDefault ? [] : ['port-unavailable', 'firewall-drops'];
}

export function checkServerURL(url: string): void {
  if (url.startsWith('ssh://') && parseSSHAddress(url).remoteSocket === undefined) return;
  const example = /^[\w@.-]+$/.test(url) ? `, such as ssh://${url}` : '';
  throw new CliError(`invalid server ${JSON.stringify(url)}: use ssh://[USER@]HOST[:PORT]${example}`, {
    exitCode: 125,
  });
}

/** The logins, packages and progress lines of one command. */
export class SetupSession {
  readonly packages = new PackageCache();
  readonly progress: ProgressLines;
  readonly #servers: RemoteServer[] = [];
  #isOver = false;

  constructor(readonly context: CommandContext) {
    this.progress = createProgressLines(context.out);
  }

  /** Ends the logins and removes the packages afterwards, also after Ctrl-C. */
  async run(work: () => Promise<void>): Promise<void> {
    const { promise: interrupted, reject } = Promise.withResolvers<never>();
    const message =
      'interrupted; an installation that has already started will continue. Repeat the command to continue.';
    const stopListening = this.context.onInterrupt(() => reject(new CliError(message, { exitCode: 130 })));
    try {
      await Promise.race([work(), interrupted]);
    } finally {
      this.#isOver = true;
      stopListening();
      for (const server of this.#servers) server.close();
      await this.packages.remove();
    }
  }

  async logIn(url: string): Promise<RemoteServer> {
    if (this.#isOver) throw new CliError('interrupted', { exitCode: 130 });
    const server = new RemoteServer(url, this.context);
    this.#servers.push(server);
    this.print(`Connecting to ${url} …`);
    await server.logIn();
    return server;
  }

  async readFacts(server: RemoteServer, script = factsScript): Promise<ServerFacts> {
    const onProgress = (text: string) => this.show(server, `${text} …`);
    return parseServerFacts(String(await server.run('inspect the system', script, { onProgress })));
  }

  showPlan({ name }: RemoteServer, { hostname, system, architecture }: ServerFacts, steps: readonly string[]): void {
    const title = `Plan for ${name} (${[hostname, system, architecture].filter(Boolean).join(', ')}):`;
    this.print([title, ...steps].join('\n  - '));
  }

  show({ name }: RemoteServer, text: string): void {
    this.progress.show({ id: name, text });
  }

  print(text: string): void {
    this.progress.message(text);
    this.progress.restart?.();
  }
}
