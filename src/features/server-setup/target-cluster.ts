import { lookup } from 'node:dns/promises';
import { writeFile } from 'node:fs/promises';
import { resolveSSHAlias } from '../../cli/base/client/ssh/shared-login.js';
import type { Info } from '../../cli/system/info.js';
import type { ServerVersion } from '../../cli/system/version.js';
import type { Node, Swarm } from '../../model/api-types.js';
import { type Build, installedBuild } from '../../model/build.js';
import { isRoutable } from '../../model/network/routable.js';
import { writeTemporaryDeb } from '../cluster-upgrade/cli/package-cache.js';
import type { PackedInstallation } from '../cluster-upgrade/package/pack.js';
import { isSameBuild } from '../cluster-upgrade/run/plan.js';
import { isOlderRelease } from '../cluster-upgrade/transfer/refusal.js';
import { repackScript } from './install/scripts.js';
import { machineFactsScript, type ServerFacts } from './plan/server-facts.js';
import { rootCommand, type ServerIdentity, SetupError } from './setup-error.js';
import type { SetupSession } from './setup-session.js';
import type { RemoteServer } from './ssh/remote-server.js';

/** The cluster that servers are added to, as the client's manager knows it. */
export class TargetCluster {
  #manager: Promise<{ server: RemoteServer; facts: ServerFacts }> | undefined;

  private constructor(
    private readonly session: SetupSession,
    readonly swarm: Swarm,
    readonly nodes: readonly Node[],
    readonly build: Build,
    /** host:port of each manager that is up; the client's own first. */
    readonly managerAddresses: readonly string[],
  ) {}

  static async read(session: SetupSession): Promise<TargetCluster> {
    const { client } = session.context;
    const swarm = await client.get<Swarm>('/swarm');
    const { Components } = await client.get<ServerVersion>('/version');
    const shoal = Components?.find(({ Name }) => Name === 'Shoal');
    if (!shoal?.Version || !swarm.JoinTokens?.Worker) {
      const cause = shoal ? 'this access token may not read the join tokens' : 'that is a Docker Engine, not Shoal';
      throw new SetupError(`Cannot add nodes at ${client.host}`, cause, 'Connect to a Shoal manager as an admin.');
    }
    const nodes = await client.get<Node[]>('/nodes');
    const ownID = (await client.get<Info>('/info')).Swarm?.NodeID;
    const others = nodes.filter(({ ID, ManagerStatus }) => ID !== ownID && ManagerStatus?.Reachability === 'reachable');
    const addresses = [...nodes.filter(({ ID }) => ID === ownID), ...others].flatMap(
      (node) => node.ManagerStatus?.Addr ?? [],
    );
    const build = { Version: shoal.Version, Build: shoal.Details?.Build ?? '' };
    return new TargetCluster(session, swarm, nodes, build, addresses);
  }

  /** How to get the package of the cluster's version; undefined if this client makes it. Throws `SetupError` if nobody can. */
  async findPackage({ name }: ServerIdentity, architecture: string) {
    const own = installedBuild();
    if (isSameBuild(this.build, own)) return undefined;
    const manager = await this.#logInToManager();
    if (manager?.facts.hasPackage && manager.facts.architecture === architecture)
      return () => this.#download(manager.server, architecture);
    const { Version } = this.build;
    if (Version === own.Version) return undefined;
    const obstacle = manager
      ? `the manager has no Debian package for ${architecture}`
      : "copying the manager's package needs an ssh:// context";
    const upgrade = isOlderRelease(Version, own.Version)
      ? ', or upgrade the cluster first with "shoal upgrade --all"'
      : '';
    throw new SetupError(
      `Cannot install the cluster's version ${Version} on ${name}`,
      `this client is ${own.Version}, and ${obstacle}`,
      `Use a client of version ${Version}${upgrade}.`,
    );
  }

  /** The IP addresses of the client's manager, including that of a NAT in front of it. */
  async findManagerHosts(): Promise<string[]> {
    const manager = await this.#logInToManager();
    if (manager === undefined) return [];
    const hostname = resolveSSHAlias(manager.server.address);
    // Behind a jump host, the name may not resolve here.
    const resolved = await lookup(hostname, { family: 4, all: true }).catch(() => []);
    return [...new Set([...manager.facts.addresses, ...resolved.map((one) => one.address)])].filter(isRoutable);
  }

  /** What to type to run `command` as root on the client's manager. */
  async commandOnManager(command: string): Promise<string> {
    const manager = await this.#logInToManager();
    return manager ? rootCommand(manager.server, command) : `${command} # on the manager, as root`;
  }

  #logInToManager() {
    const { session } = this;
    const { host } = session.context.client;
    if (!host.startsWith('ssh://')) return undefined;
    this.#manager ??= session
      .logIn(host)
      .then(async (server) => ({ server, facts: await session.readFacts(server, machineFactsScript) }));
    return this.#manager;
  }

  async #download(manager: RemoteServer, architecture: string): Promise<PackedInstallation> {
    const content = await manager.run('copy the installed package', repackScript(this.build.Version));
    return writeTemporaryDeb((path) => writeFile(path, content), architecture, this.build);
  }
}
