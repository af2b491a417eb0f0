import { applyVolumeReport } from '../../../src/manager/volumes/reported-volumes.js';
import { type DefaultsVersion, defaultsFields } from '../../../src/model/defaults/versions.js';
import { complete } from '../../../src/model/encoding/codec.js';
import type { Task } from '../../../src/model/types.js';
import { type CliEnvironment, cli } from '../cli.js';
import { app } from '../image-updates/following-cluster.js';
import { argumentsIn } from '../suggested-commands.js';
import { ReleasingCluster } from './releasing-cluster.js';

/** A cluster that an earlier release has created. Its nodes report the open ports of the tasks that `create` has started. */
export class UpgradedCluster extends ReleasingCluster {
  readonly #exposed = new Set<string>();

  static async from(version: DefaultsVersion): Promise<UpgradedCluster> {
    let cluster: UpgradedCluster | undefined;
    cluster = await new UpgradedCluster(1, { monotonic_ms: () => cluster?.clock.now() ?? 0 }).start();
    cluster.setCluster({ ...defaultsFields(version), Defaults: undefined });
    cluster.push('1');
    return cluster;
  }

  async create(name: string, flags = ''): Promise<void> {
    await this.run(`service create -d --name ${name} ${flags} ${app}:1`);
    for (const { ID, Spec } of this.running(name)) if (Spec?.EndpointPorts.length) this.#exposed.add(ID);
    this.pass(1);
  }

  running(name: string): Task[] {
    return [...this.store.list('Task')].filter((task) => task.ServiceName === name && task.Status?.State === 'running');
  }

  /** Whether it still runs a task from `create` that publishes a port. */
  isExposed = (name: string) => this.running(name).some(({ ID }) => this.#exposed.has(ID));

  override pass(seconds: number): void {
    super.pass(seconds);
    for (const { ID } of [...this.store.list('Node')]) {
      const open = [...this.store.tasksOfNode(ID)].filter(
        (task) => this.#exposed.has(task.ID) && task.Status?.State === 'running',
      );
      const limitation = {
        Code: 'task-ports-exposed',
        Reason: 'open',
        Subjects: open.map(({ ServiceID }) => ServiceID),
      };
      this.describeNode(ID, { Limitations: open.length > 0 ? [limitation] : [] });
    }
  }

  describeNode(ID: string, fields: object): void {
    const Description = { ...this.store.get('Node', ID)!.Description, ...fields };
    this.api.backend.commit({
      Operations: [{ Action: 'observe', Node: { ...this.store.get('Node', ID), Description } }],
      Origin: 'dispatcher',
    });
  }

  /** Returns the engine's name of the volume, which is mounted at /data. */
  addAnonymousVolume(service: string): string {
    const [{ ID: TaskID, NodeID }] = this.running(service) as [Task];
    const Name = TaskID.padEnd(64, '0');
    const Volumes = [complete('VolumeDescription', { Name, Driver: 'local', Anonymous: { TaskID, Target: '/data' } })];
    const Operations = applyVolumeReport(
      this.store,
      NodeID,
      { Volumes, Removed: [], IsIncomplete: true },
      () => TaskID,
    );
    this.api.backend.commit({ Operations, Origin: 'dispatcher' });
    this.pass(5);
    return Name;
  }

  /** Runs the first command in the text that begins with `shoal START`, and answers its question with yes. */
  follow(text: string, start = '', environment: CliEnvironment = {}) {
    return cli(this, argumentsIn(text, start), { input: 'y\n', onSleep: () => this.pass(0.5), ...environment });
  }

  adopt(flags = '', environment: CliEnvironment = {}) {
    return this.follow(`shoal swarm update --defaults latest ${flags}`, '', environment);
  }

  async settings(): Promise<Record<string, Record<string, string>>> {
    const rows = (await this.shoal('swarm settings --format json')).out.trim().split('\n');
    return Object.fromEntries(rows.map((line) => JSON.parse(line)).map((row) => [row.Name, row]));
  }
}
