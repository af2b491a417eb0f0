import assert from 'node:assert/strict';
import { judgeService } from '../../../../src/manager/status/judge-service.js';
import type { SimulatedContainer } from '../../../helpers/worker/simulated-container.js';
import { SimulatedCommand } from '../features/command-line.js';
import { taskOf } from '../hosts/engine.js';
import type { SimulatedServer } from '../hosts/port-probe.js';
import { ScriptedScenario } from '../scripted-scenario.js';

export const variablesOf = ({ config }: SimulatedContainer): Record<string, string | undefined> =>
  Object.fromEntries((config.Env ?? []).map((text) => text.split('=')));

/** One service, `web`, whose environment says how it listens. With `EXIT` it ends with that code after 12 s. */
export class Owner extends ScriptedScenario {
  status = 200;
  /** The fewest tasks that were in rotation since the service was created. */
  fewestEndpoints = Number.POSITIVE_INFINITY;
  hasRoutedToClosedPort = false;
  /** When a task was last in rotation, and the longest time without one. */
  #servedAt_ms = Number.POSITIVE_INFINITY;
  gap_s = 0;

  protected readonly server: SimulatedServer = (container, age_ms) => {
    const { ADDRESS: address = '0.0.0.0', PORT = '80', START = '0', LOCK, NAT, HIDDEN } = variablesOf(container);
    if (HIDDEN) throw new Error('it is in a sandbox');
    const isLockedOut =
      LOCK && this.hosts.some(({ engine }) => engine.running().some(({ id }) => engine.age_ms(id) > age_ms));
    const listening = isLockedOut || age_ms < Number(START) * 1000 ? [] : [{ address, port: Number(PORT) }];
    return { listening, redirected: NAT ? [80] : [], status: this.status };
  };

  get hosts() {
    return this.cluster.hosts;
  }
  get view() {
    return this.cluster.checks.latest()!;
  }
  get service() {
    return this.view.byName('Service', 'web')!;
  }
  get tasks() {
    return [...this.view.tasksOfService(this.service.ID)].filter(({ DesiredState }) => DesiredState === 'running');
  }
  get endpoints(): string[] {
    return this.hosts.at(-1)!.kernelRoutes[0]?.Endpoints.map(({ TaskID }) => TaskID) ?? [];
  }
  get problems(): string {
    const { problems } = judgeService({ view: this.view, service: this.service, now_ms: this.now() });
    return problems.map(({ Severity, Message, Details }) => `${Severity}: ${Message}. ${Details}`).join('\n');
  }

  async found(): Promise<void> {
    for (const host of this.hosts) host.server = this.server;
    for (const { engine } of this.hosts) engine.registry?.add('web:1');
    this.world.after(900_000, () => this.cluster.failed(new Error(`a command does not end: ${this.problems}`)));
    await this.cluster.found({ 'shoal.lb.default-hold': '2m', 'shoal.local-restarts': 'on' });
  }

  async shoal(line: string, expectedCode = 0): Promise<string> {
    const { code, output } = await new SimulatedCommand(this.world, this.hosts[0]!, '').run(line.trim().split(/ +/));
    assert.equal(code, expectedCode, output);
    return output;
  }

  async create(flags = ''): Promise<void> {
    await this.shoal(`service create --name web --no-resolve-image --stop-grace-period 1s -p 8080:80 ${flags} web:1`);
    const watch = () => {
      for (const { engine } of this.hosts)
        for (const one of engine.running())
          if (variablesOf(one).EXIT && engine.age_ms(one.id) > 12_000)
            engine.exit(one.id, Number(variablesOf(one).EXIT));
      this.check();
      this.world.after(100, watch);
    };
    watch();
  }

  override async setLabel(name: string, value: string): Promise<void> {
    await super.setLabel(name, value);
    await this.wait(1);
  }

  update = (flags: string, expectedCode = 0) => this.shoal(`service update ${flags} web`, expectedCode);
  wait = (time_s: number) => this.pass(time_s * 1000);

  protected check(): void {
    this.gap_s = Math.max(this.gap_s, (this.world.now_ms - this.#servedAt_ms) / 1000);
    if (this.endpoints.length > 0) this.#servedAt_ms = this.world.now_ms;
    this.fewestEndpoints = Math.min(this.fewestEndpoints, this.endpoints.length);
    for (const { engine } of this.hosts) {
      for (const one of engine
        .running()
        .filter((one) => this.endpoints.includes(taskOf(one)) && !variablesOf(one).HIDDEN))
        this.hasRoutedToClosedPort ||= this.server(one, engine.age_ms(one.id)).listening[0]?.address !== '0.0.0.0';
    }
  }
}
