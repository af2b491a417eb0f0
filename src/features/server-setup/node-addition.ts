import { CliError, DaemonError } from '../../cli/base/errors.js';
import type { readNodeFlags } from '../../cli/swarm/flags.js';
import { tokenOf } from '../../cli/swarm/join-token.js';
import type { Swarm } from '../../model/api-types.js';
import { SerialQueue } from '../../model/async/serial-queue.js';
import { checkNewNodes } from './install/doctor-checks.js';
import { type PlannedServer, prepareServer } from './install/prepare-server.js';
import { waitForNode } from './install/wait-for-node.js';
import { checkHostnameUnique, refuseMember } from './plan/membership.js';
import { describeServerPlan, planServer, type SetupGoal } from './plan/plan-server.js';
import type { ServerFacts } from './plan/server-facts.js';
import { explainUnreachable, findReachable } from './reach-managers.js';
import { SetupError } from './setup-error.js';
import { findingsAboutOtherPorts, type SetupSession } from './setup-session.js';
import type { RemoteServer } from './ssh/remote-server.js';
import type { TargetCluster } from './target-cluster.js';

interface ExaminedServer {
  server: RemoteServer;
  facts: ServerFacts;
  /** The addresses of the managers that it can connect to. */
  reached: readonly string[];
}

/** One run of `shoal node add`. A server that fails does not stop the others. */
export class NodeAddition {
  readonly #failures: string[] = [];
  readonly #hostnames = new Set<string>();
  /** By the identity of their machines. */
  readonly #servers = new Map<string, RemoteServer>();
  /** For what may prompt or depends on the servers before it, and for joins: Raft adds one member at a time. */
  readonly #turns = new SerialQueue();

  constructor(
    private readonly session: SetupSession,
    private readonly cluster: TargetCluster,
    private readonly goal: SetupGoal,
    private readonly nodeFlags: ReturnType<typeof readNodeFlags>,
  ) {}

  async add(urls: readonly string[]): Promise<void> {
    const servers = await this.#each([...new Set(urls)], (url) => this.#turns.run(() => this.#logIn(url)));
    const examined = await this.#each(servers, (server) => this.#examine(server));
    const planned = await this.#each(examined, (one) => this.#turns.run(() => this.#plan(one)));
    const nodeIDs = await this.#each(planned, (one) =>
      this.#finish(one).catch((thrown) => {
        this.session.show(one.server, 'failed');
        throw thrown;
      }),
    );
    if (nodeIDs.length > 0)
      await checkNewNodes(this.session.context, nodeIDs.length === 1 ? nodeIDs[0] : undefined).catch(this.#noteFailure);
    if (this.#failures.length > 0) throw new CliError([...new Set(this.#failures)].join('\n\n'));
  }

  get #role() {
    return this.goal.isManager ? 'manager' : 'worker';
  }

  /** Runs the step for all items at once, and returns the results of those that go on. */
  async #each<T, R>(items: readonly T[], step: (item: T) => Promise<R | undefined>): Promise<R[]> {
    const results = await Promise.all(items.map((item) => step(item).catch(this.#noteFailure)));
    return results.filter((result) => result !== undefined);
  }

  readonly #noteFailure = (thrown: unknown): undefined => {
    if (!(thrown instanceof CliError) || thrown.exitCode === 130) throw thrown;
    this.#failures.push(thrown.message);
  };

  async #logIn(url: string): Promise<RemoteServer> {
    const server = await this.session.logIn(url);
    await server.becomeRoot();
    return server;
  }

  async #examine(server: RemoteServer): Promise<ExaminedServer> {
    const facts = await this.session.readFacts(server);
    return {
      server,
      facts,
      reached: facts.membership ? [] : await findReachable(server, this.cluster.managerAddresses),
    };
  }

  /** A server that has joined already needs no plan. */
  async #plan(examined: ExaminedServer): Promise<PlannedServer | ExaminedServer | undefined> {
    const { session, cluster, goal } = this;
    const { server, facts, reached } = examined;
    const twin = this.#servers.get(facts.identity);
    if (twin) return void session.print(`${server.url} is the same server as ${twin.url}.`);
    this.#servers.set(facts.identity, server);
    if (facts.membership) {
      const node = cluster.nodes.find(({ ID }) => ID === facts.membership?.NodeID);
      if (node === undefined) throw refuseMember(server, facts);
      const promotion =
        goal.isManager && node.Spec?.Role !== 'manager' ? ` To make it a manager: shoal node promote ${node.ID}` : '';
      session.print(`${server.name} is already in this cluster.${promotion}`);
      return examined;
    }
    const plan = planServer(server, facts, goal);
    checkHostnameUnique(server, facts, cluster.nodes, this.#hostnames);
    const missed = cluster.managerAddresses.filter((address) => !reached.includes(address));
    if (missed.length > 0) throw await explainUnreachable(session.context.client, cluster, server, missed);
    const makePackage = plan.installsShoal ? await cluster.findPackage(server, facts.architecture) : undefined;
    session.showPlan(server, facts, [
      ...describeServerPlan(server, plan, goal),
      `join ${reached[0]} as a ${this.#role}`,
    ]);
    const ignoredFindings = findingsAboutOtherPorts(this.nodeFlags.ListenAddr, cluster.swarm.DataPathPort);
    return { server, facts, plan, makePackage, ignoredFindings };
  }

  /** Resolves to the node's ID once it is ready. */
  async #finish(planned: PlannedServer | ExaminedServer): Promise<string> {
    const { server } = planned;
    if ('plan' in planned) {
      await prepareServer(this.session, planned);
      this.session.show(server, 'joining …');
      await this.#turns.run(() => this.#join(server));
    }
    const { ID = '', Status, Spec, Description } = await waitForNode(this.session.context, server);
    this.session.show(server, `ready as ${Spec?.Role} ${Description?.Hostname}, at ${Status?.Addr}`);
    return ID;
  }

  /** The token travels only in the body of a request, so no process list or log has it. */
  async #join(server: RemoteServer): Promise<void> {
    const JoinToken = tokenOf(await this.session.context.client.get<Swarm>('/swarm'), this.#role);
    const body = { ...this.nodeFlags, RemoteAddrs: this.cluster.managerAddresses, JoinToken };
    await server.client.post('/swarm/join', { body }).catch((thrown) => {
      if (!(thrown instanceof DaemonError)) throw thrown;
      const port = body.ListenAddr.split(':').at(-1);
      const fix = `Fix the cause, and repeat the command. Managers must reach ${port}/tcp of this server, also through your provider's firewall.`;
      throw new SetupError(`${server.name} cannot join the cluster`, thrown.answer, fix);
    });
  }
}
