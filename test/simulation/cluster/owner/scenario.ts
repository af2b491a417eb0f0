import { Duplex } from 'node:stream';
import { updateIfUnchanged } from '../../../../src/manager/replicated-store/optimistic-updates.js';
import { isUnderWay } from '../../../../src/manager/volumes/changes.js';
import { stackLabel } from '../../../../src/model/service/stack-label.js';
import type { TrashEntry } from '../../../../src/model/types.js';
import { directoryVolumeName } from '../../../../src/model/volume/aliases.js';
import type { World } from '../../world.js';
import { composeFile } from '../features/command-line.js';
import type { Host } from '../hosts/host.js';
import {
  type Client,
  Dashboard,
  DockerClient,
  Dokploy,
  type Edit,
  Portainer,
  Refusal,
  ShoalClient,
  stackToken,
} from './clients.js';
import { type Definition, isInStack, mountOf, type Storage, stack, storages } from './definitions.js';
import { hour_ms, type Removal } from './removals.js';
import { isInVolume, WatchedCluster, writeIn } from './watched-cluster.js';

const steps = 24;

/** An owner with a stack and an application of Dokploy changes and removes them with every client, amid crashes and prunes, while days pass. */
class OwnerScenario extends WatchedCluster {
  readonly #shoal = new ShoalClient(this.connection);
  readonly #commands = [this.#shoal, this.#shoal, new ShoalClient(this.connection, stackToken)];
  readonly #dokploy = new Dokploy(this.connection);
  readonly #clients: Client[] = [
    ...this.#commands,
    ...[DockerClient, DockerClient, Portainer, Dashboard].map((Kind) => new Kind(this.connection)),
  ];
  readonly #definitions = [`${stack}_db`, `${stack}_web`, 'app'].map((name) => this.#drawDefinition(name));
  /** By the ID of a stack's entry in the trash: the removal of its volumes. */
  readonly #removedWithStack = new Map<string, Removal>();

  /** Each with its weight. */
  readonly #actions: readonly [number, () => unknown][] = [
    [6, () => this.#deploy()],
    [2, () => this.#update('release')],
    [2, () => this.#update('replicas')],
    [3, () => this.#update('storage')],
    [1, () => this.#rollBack()],
    [2, () => this.#removeService()],
    [1, () => this.#removeStack()],
    [2, () => this.#removeStackWithVolumes()],
    [3, () => this.#removeVolume()],
    [4, () => this.#restore()],
    [1, () => this.#emptyTrash()],
    [1, () => this.#createSecret()],
    [1, () => this.#drain()],
    [2, () => this.#crashContainer()],
    [3, () => this.outages.begin(this.oneOf(this.cluster.hosts))],
    [1, () => this.outages.begin(this.cluster.leader!)],
    [2, () => this.skip(this.oneOf([24, 72, 144, 192]) * hour_ms)],
  ];

  async run() {
    const { world } = this;
    await this.underInvariant(async () => {
      await this.#setUp();
      const actions = this.#actions.flatMap(([weight, action]) => Array<typeof action>(weight).fill(action));
      for (let step = 0; step < steps; step++) {
        await this.#connect();
        this.programs.writeAll();
        if (world.oneIn(6)) world.after(world.between(0, 500), () => this.#disturb());
        await this.oneOf(actions)();
        this.gateway = undefined;
        await this.pass(world.between(500, this.oneOf([1_000, 4_000, 12_000])));
        if (world.oneIn(4)) this.#prune();
      }
    });
    return { trace: this.cluster.trace.digest(), ...this.counts, snapshots: this.repository.made.length };
  }

  #drawDefinition(name: string): Definition {
    const order = this.oneOf(['stop-first', 'start-first'] as const);
    const isGlobal = this.world.oneIn(8);
    const hasStandby = isInStack(name) && !isGlobal && this.world.oneIn(8);
    return {
      name,
      storage: this.#drawStorage(name),
      replicas: this.oneOf([1, 1, 2]),
      release: 0,
      order,
      hasStandby,
      isGlobal,
    };
  }

  #drawStorage(name: string): Storage {
    return this.oneOf([...storages, 'anonymous' as const].filter((one) => one !== 'project' || isInStack(name)));
  }

  async #setUp(): Promise<void> {
    for (const host of this.cluster.hosts) host.connectEngine = async () => connectEngine(host);
    await this.cluster.found();
    await this.#connect();
    if (this.world.oneIn(5)) await this.#enableBackups();
    await this.#createSecret();
    await this.#deployStack();
    await this.#deployApplication();
    await this.pass(this.world.between(500, 5_000));
  }

  /** They run after each jump of the clock. */
  async #enableBackups(): Promise<void> {
    await this.#shoal.run(`secret create restic ${composeFile}`, '', this.repository.password);
    const labels = {
      'shoal.backup': '@every 12h',
      'shoal.backup.repository': this.repository.location,
      'shoal.backup.password': 'restic',
      'shoal.backup.credentials': 'restic',
    };
    await this.propose(() => {
      const cluster = this.view.cluster()!;
      const Labels = { ...cluster.Spec?.Labels, ...labels };
      return [updateIfUnchanged('Cluster', { ...cluster, Spec: { ...cluster.Spec, Labels } })];
    });
  }

  async #connect(): Promise<void> {
    const { cluster, outages } = this;
    const usable = () => cluster.managers.filter((one) => one.manager && !outages.has(one));
    await this.until('a manager leads', () => usable().includes(cluster.leader!));
    this.gateway = this.oneOf(usable());
  }

  /** In the middle of a command. */
  #disturb(): void {
    const host = this.oneOf(this.cluster.hosts);
    if (this.world.oneIn(3)) this.#crashContainer();
    else if (host !== this.gateway) this.outages.begin(host);
  }

  #crashContainer(): void {
    const { engine, name } = this.oneOf(this.cluster.hosts);
    const container = this.world.pick(engine.running());
    if (container === undefined) return;
    this.tell(`${container.name} crashes on ${name}`);
    engine.exit(container.id, 1);
  }

  #prune(): void {
    this.tell('all machines that are on are pruned');
    this.data.check();
    for (const host of this.cluster.hosts.filter((one) => this.outages.isEngineUp(one))) {
      this.ownFiles.recordPrune(host);
      host.volumes.prune();
    }
    this.data.check();
  }

  /** Resolves with the refusal, or ''. The owner mostly accepts the losses that a refusal names. */
  async #attempt({ name }: Client, what: string, send: (accepted: string) => Promise<unknown>): Promise<string> {
    this.tell(`${name}: ${what}`);
    const accepted = new Set<string>();
    try {
      for (;;) {
        const error = await send([...accepted].join()).then(
          () => undefined,
          (thrown: unknown) => thrown,
        );
        if (error === undefined) break;
        if (!(error instanceof Refusal)) throw error;
        const ids = /accept-data-loss=([a-z,]+)/.exec(error.message)?.[1]?.split(',') ?? [];
        const accepts = ids.some((id) => !accepted.has(id)) && !this.world.oneIn(3);
        this.tell(
          `${accepts ? 'accepted' : 'refused'}: ${error.message
            .replaceAll(/image db:1 could not.*?of the image\./gs, '')
            .trim()
            .replaceAll(/\s+/g, ' ')
            .slice(0, 300)}`,
        );
        if (!accepts) return error.message;
        for (const id of ids) accepted.add(id);
        this.acceptedRefusal += error.message;
      }
    } finally {
      this.acceptedRefusal = '';
    }
    this.count(name);
    if (accepted.size > 0) this.count('acceptedLosses');
    return '';
  }

  #run(client: ShoalClient, line: string): Promise<string> {
    return this.#attempt(client, line, (accepted) => client.run(line, accepted));
  }

  #clientThatCan<Name extends keyof Client>(ability: Name, service = stack) {
    const clients =
      isInStack(service) || service === stack ? this.#clients : [this.#dokploy, ...this.#clients.slice(3), this.#shoal];
    return this.oneOf(clients.filter((client) => ability in client)) as Client & Required<Pick<Client, Name>>;
  }

  #pickDeployed(): Definition | undefined {
    return this.world.pick(this.#definitions.filter(({ name }) => this.view.byName('Service', name)));
  }

  /** The owner takes an edit back if it is refused. */
  async #edit(definition: Definition, edit: Edit, send: () => Promise<string>): Promise<void> {
    const former = { ...definition };
    if (edit === 'release') definition.release++;
    if (edit === 'replicas') definition.replicas = (definition.replicas + this.world.between(1, 2)) % 3;
    if (edit === 'storage') definition.storage = this.#drawStorage(definition.name);
    if (await send()) Object.assign(definition, former);
  }

  #deploy(): Promise<void> {
    const definition = this.oneOf(this.#definitions);
    const send = () => (isInStack(definition.name) ? this.#deployStack() : this.#deployApplication());
    return this.#edit(definition, this.oneOf(['release', 'release', 'release', 'replicas', 'storage']), send);
  }

  #deployStack(): Promise<string> {
    const services = this.#definitions.slice(0, this.world.oneIn(6) ? 1 : 2);
    const client = this.#clientThatCan('deploy');
    return this.#attempt(client, `deploy ${services.map(describe)}`, (accepted) => client.deploy(services, accepted));
  }

  #deployApplication(): Promise<string> {
    const [client, app] = [this.#dokploy, this.#definitions.at(-1)!];
    return this.#attempt(client, `deploy ${describe(app)}`, (accepted) => client.update(app, 'release', accepted));
  }

  async #update(edit: Edit): Promise<void> {
    const definition = this.#pickDeployed();
    if (definition === undefined) return this.#deploy();
    const client = this.#clientThatCan('update', definition.name);
    const send = (accepted: string) => client.update(definition, edit, accepted);
    await this.#edit(definition, edit, () => this.#attempt(client, `new ${edit} of ${describe(definition)}`, send));
  }

  async #rollBack(): Promise<void> {
    const { name } = this.#pickDeployed() ?? {};
    if (name === undefined) return;
    const client = this.#clientThatCan('rollBack', name);
    await this.#attempt(client, `rollback ${name}`, (accepted) => client.rollBack(name, accepted));
  }

  async #removeService(): Promise<void> {
    const { name } = this.#pickDeployed() ?? {};
    if (name === undefined) return;
    const client = this.#clientThatCan('removeService', name);
    await this.#attempt(client, `service rm ${name}`, (accepted) => client.removeService(name, accepted));
  }

  #removeStack(): Promise<string> {
    const client = this.#clientThatCan('removeStack');
    return this.#attempt(client, 'stack rm', (accepted) => client.removeStack(accepted));
  }

  async #removeStackWithVolumes(): Promise<void> {
    const hostPaths = this.#definitions.map(({ name }) => directoryVolumeName(mountOf(name, 'host')!.Source!));
    // A node that returns while the request is on its way gets a new task, which the removal includes.
    let lastIndex = Number.POSITIVE_INFINITY;
    const removal = this.removals.ask({
      covers: ({ task }) => task.CreatedIndex <= lastIndex,
      matches: (one) =>
        !one.copyID && isInStack(writeIn(one)?.task.ServiceName ?? '') && !hostPaths.includes(one.volume),
    });
    const services = [...this.view.list('Service')].filter(({ Spec }) => isInStack(Spec!.Name));
    const refusal = await this.#run(this.oneOf(this.#commands), `stack rm --volumes ${stack}`);
    lastIndex = this.view.index;
    if (refusal.includes('--accept-data-loss')) this.removals.withdraw(removal);
    if (refusal === '') for (const { ID } of services) this.#removedWithStack.set(ID, removal);
  }

  async #removeVolume(): Promise<void> {
    const all = [...this.view.list('Volume')].filter(({ Owner, IsGivenUp }) => Owner?.ServiceName && !IsGivenUp);
    const unused = all.filter(({ Owner }) => !this.view.byName('Service', Owner!.ServiceName));
    const name = (this.world.pick(unused) ?? this.world.pick(all))?.Description?.Name;
    if (name === undefined) return;
    const removal = this.removals.ask({ matches: (one) => isInVolume(one, [name]) });
    // Docker's client would hand other names to the engine.
    const client = /-(data|other|\d)$/.test(name) ? this.#clientThatCan('removeVolume') : this.oneOf(this.#commands);
    const refusal = await this.#attempt(client, `volume rm ${name}`, () => client.removeVolume(name));
    if (/is in use|not found|did not create|not created/.test(refusal)) this.removals.withdraw(removal);
  }

  /** Those of the client's stack, if it has a token. */
  async #entriesFor({ token }: ShoalClient): Promise<TrashEntry[]> {
    const list = await this.connection.request('GET', '/shoal/trash').catch(() => ({}));
    const { Entries = [] } = list as { Entries?: TrashEntry[] };
    await this.#connect();
    return Entries.filter(({ Stack }) => !token || Stack === stack);
  }

  async #restore(): Promise<void> {
    const client = this.oneOf(this.#commands);
    // Simulated volumes have no directories into which the files of a container could go.
    const entry = this.world.pick((await this.#entriesFor(client)).filter(({ Kind }) => Kind !== 'container'));
    if (entry === undefined) return;
    const restore = () => this.#run(client, `trash restore ${entry.ID}`);
    this.tell(`${entry.ID} is the ${entry.Kind} ${entry.Name}`);
    let refusal = await restore();
    if (refusal.includes(`shoal stack rm ${stack} &&`)) refusal = (await this.#removeStack()) || (await restore());
    if (refusal !== '') return;
    this.count('restores');
    const removal = this.#removedWithStack.get(entry.ID);
    // Whichever volumes the daemon takes for the stack's, these must come back.
    for (const one of this.data.all())
      if (removal && one.copyID && this.removals.includes(removal, one.state) && !this.removals.isDue(one.state)) {
        this.removals.restore(one.state);
      }
    await this.pass(10_000, () => ![...(this.cluster.leader?.view?.list('VolumeChange') ?? [])].some(isUnderWay));
  }

  async #emptyTrash(): Promise<void> {
    const client = this.oneOf(this.#commands);
    const all = await this.#entriesFor(client);
    const one = this.world.oneIn(2) ? this.world.pick(all) : undefined;
    const ask = (entry: TrashEntry) => this.removals.ask({ matches: this.contentsOf(entry), delay_ms: 0 });
    const asked = (one ? [one] : all).map((entry) => [entry.ID, ask(entry)] as const);
    const line = `trash empty ${one?.ID ?? ''}`.trim();
    await this.#attempt(client, line, async () => {
      const output = await client.run(line);
      // A copy stays if it may be the last of data that nobody has removed.
      for (const [id, removal] of asked) if (output.includes(`--force ${id}`)) this.removals.withdraw(removal);
    });
  }

  async #createSecret(): Promise<void> {
    const line = `secret create --label ${stackLabel}=${stack} ${stack}_key${this.diary.length} ${composeFile}`;
    await this.#attempt(this.#shoal, line, () => this.#shoal.run(line, '', 'value'));
  }

  async #drain(): Promise<void> {
    const { nodeID } = this.oneOf(this.cluster.hosts);
    await this.#run(this.#shoal, `node drain --detach ${nodeID}`);
    await this.pass(this.world.between(0, 15_000));
    await this.#connect();
    await this.activate();
  }
}

const describe = ({ name, replicas, storage, order, hasStandby, isGlobal }: Definition) =>
  `${name} (${isGlobal ? 'global' : replicas} on ${storage}, ${order}${hasStandby ? ', standby' : ''})`;

/** The part of an engine's API with which a manager asks whether it has a volume. */
function connectEngine({ engine }: Host): Duplex {
  return new Duplex({
    read() {},
    write(request, _encoding, done) {
      const [, path] = /^GET (\S+)/.exec(String(request)) ?? [];
      const status = engine.volumes.all.has(path?.replace('/volumes/', '') ?? '') ? '200 OK' : '404 Not Found';
      if (path) this.push(`HTTP/1.1 ${status}\r\nContent-Length: 2\r\n\r\n{}`);
      done();
    },
  });
}

export const simulateOwner = (world: World, seed: number) => new OwnerScenario(world, seed % 4 === 0 ? 3 : 1).run();
