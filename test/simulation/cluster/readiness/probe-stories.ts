import assert from 'node:assert/strict';
import { composeFile, SimulatedCommand } from '../features/command-line.js';
import { taskOf } from '../hosts/engine.js';
import type { SimulatedServer } from '../hosts/port-probe.js';
import type { Story } from '../stories.js';
import { Owner, variablesOf } from './owner.js';

/** The stack `shop`. Its tasks respond with `STATUS` for their first `FOR` seconds, and with 500 while the database is down. A `PROXY` responds as the task does that has run for its `REACHED` seconds. */
class ShopOwner extends Owner {
  isDatabaseDown = false;
  /** The statuses with which tasks in rotation have responded, apart from outages of the database. */
  readonly served = new Set<number>();
  /** Of `deploy`, and of the services beside `web`. */
  settings = { deploy: '', labels: '', web: '', others: '' };

  protected override readonly server: SimulatedServer = (container, age_ms) => {
    const reached = this.hosts.flatMap(({ engine }) =>
      engine.running().filter((one) => engine.age_ms(one.id) >= Number(variablesOf(one).REACHED) * 1000),
    );
    const backend = variablesOf(container).PROXY && reached[0];
    const { STATUS = '200', FOR = 'Infinity', START = '0' } = variablesOf(backend || container);
    const status = age_ms < Number(FOR) * 1000 ? Number(STATUS) : 200;
    const listening =
      age_ms < Number(START) * 1000 ? [] : [{ address: '0.0.0.0', port: Number(variablesOf(container).PORT ?? 80) }];
    if (this.hosts.some(({ process }) => process?.entrance.routesTo(taskOf(container)))) this.served.add(status);
    return { listening, status: this.isDatabaseDown ? 500 : status };
  };

  override get service() {
    return this.view.byName('Service', 'shop_web')!;
  }
  get state() {
    return this.service.UpdateStatus?.State;
  }

  /** `expected`: the exit code. */
  async deploy(variables: string, expected: 0 | 1 | 'detached' = 0): Promise<string> {
    const { deploy, labels, web, others } = this.settings;
    const route = `labels: {shoal.http.host: shop.test, shoal.http.port: "80", shoal.http.certificate: "off", ${labels}}`;
    const file = `services: {web: {${common}, environment: [${variables}], deploy: {${route}, ${deploy}}, ${web}}, ${others}}\nnetworks: {default: {external: true, name: bridge}}`;
    const line = `stack deploy --resolve-image never --detach=${expected === 'detached'} -c ${composeFile} shop`;
    const { code, output } = await new SimulatedCommand(this.world, this.hosts[0]!, file).run(line.split(' '));
    assert.equal(code, Number(expected === 1), output);
    return output;
  }

  protected override check(): void {}
}

const common = 'image: "web:1", stop_grace_period: 1s';
const data = 'volumes: ["/srv/data:/data"]';
const stopFirst = { deploy: 'update_config: {order: stop-first}' };
const cause = /GET http:\/\/shop.test\/ with status 500 \(previous version: status 200\)/;

/** Each title continues "a release with a route". */
export const probeStories: Story[] = [];

function story(title: string, settings: Partial<ShopOwner['settings']>, steps: (owner: ShopOwner) => Promise<void>) {
  probeStories.push({
    title,
    async play(world) {
      const owner = new ShopOwner(world, { managers: 1 });
      Object.assign(owner.settings, settings);
      await owner.found();
      await steps(owner);
    },
  });
}

for (const settings of [
  {},
  stopFirst,
  { deploy: 'replicas: 3' },
  { labels: 'shoal.canary.replicas: "1"' },
  { web: data, deploy: 'update_config: {failure_action: rollback}' },
]) {
  story(
    `that gives only 500 gets no visitor, and is rolled back within 25 s of its start: ${Object.values(settings)}`,
    settings,
    async (owner) => {
      await owner.deploy('');
      await owner.deploy('STATUS=500', 'detached');
      // With stop-first, a request to the old task may first use its drain timeout of 10 s.
      const hasStarted = () =>
        owner.tasks.some(({ SpecVersion, Status }) => SpecVersion === owner.service.SpecVersion && Status?.RunningAt);
      for (let waited_s = 0; waited_s < 12 && !hasStarted(); waited_s++) await owner.wait(1);
      await owner.wait(25);
      assert.match(owner.state!, /^rollback/);
      await owner.wait(10);
      assert.match(owner.problems, cause);
      assert.deepEqual([...owner.served], [200]);
    },
  );
}

story(
  'that has failed stays out of rotation, until it has the label that the error names',
  { deploy: 'update_config: {failure_action: pause}' },
  async (owner) => {
    await owner.deploy('');
    const output = await owner.deploy('STATUS=500', 1);
    assert.match(output, cause);
    owner.isDatabaseDown = true;
    for (const host of owner.hosts) void host.restart('stop', 500);
    await owner.wait(30);
    for (const { engine } of owner.hosts)
      for (const one of engine.running()) if (variablesOf(one).STATUS) engine.exit(one.id, 1);
    await owner.wait(40);
    assert.deepEqual([owner.state, ...owner.served], ['paused', 200]);
    owner.settings.labels = /the label (\S+)\./.exec(output)![1]!.replace(/=(.*)/, ': "$1"');
    await owner.deploy('STATUS=500');
    assert.deepEqual([owner.tasks.length, owner.problems], [1, '']);
  },
);

story('that gives 503 for its first 40 s gets visitors after that', {}, async (owner) => {
  await owner.deploy('');
  await owner.deploy('STATUS=503, FOR=40');
  assert.deepEqual([owner.state, ...owner.served], ['completed', 200]);
});

for (const [variables, state] of [
  ['V=2', 'completed'],
  ['STATUS=500', 'rollback_completed'],
] as const) {
  story(`is judged after a restart of its database: ${variables}`, {}, async (owner) => {
    await owner.deploy('');
    await owner.deploy(variables === 'V=2' ? 'STATUS=500, FOR=15' : variables, 'detached');
    await owner.wait(12);
    owner.isDatabaseDown = true;
    await owner.wait(15);
    owner.isDatabaseDown = false;
    await owner.wait(30);
    assert.deepEqual([owner.state, ...owner.served], [state, 200]);
  });
}

story('that stops first waits for a database that the same deployment restarts', stopFirst, async (owner) => {
  const database = (start_s: number) => `db: {${common}, ports: ["5432:80"], environment: [START=${start_s}]}`;
  owner.settings.others = database(0);
  await owner.deploy('');
  owner.settings.others = database(40);
  await owner.deploy('STATUS=500, FOR=43');
});

for (const settings of [{}, stopFirst]) {
  story(
    `passes with a 500 that the old task has come to give too: ${Object.values(settings)}`,
    settings,
    async (owner) => {
      await owner.deploy('');
      owner.isDatabaseDown = true;
      assert.match(await owner.deploy('V=2'), /warning: .*status 500 \(previous version: status 500\)/);
    },
  );
}

story('that is the first and gives only 500 gets visitors, and fails its command', {}, async (owner) => {
  assert.match(
    await owner.deploy('STATUS=500, FOR=70', 1),
    /fails the request GET http:\/\/shop.test\/ with status 500/,
  );
  assert.deepEqual([...owner.served], [500]);
  await owner.wait(30);
  assert.equal(owner.problems, '');
});

story('that is the first may give 500 while its database is set up', {}, async (owner) => {
  await owner.deploy('STATUS=500, FOR=30');
});

for (const [seconds, code] of [
  [20, 0],
  [90, 1],
] as const) {
  const labels = 'shoal.listen.timeout: 40s';
  story(`that is the first and gives 502 for ${seconds} s exits with ${code}: ${labels}`, { labels }, async (owner) => {
    await owner.deploy(`STATUS=502, FOR=${seconds}`, code);
  });
}

const exitsAfter = (work: string) => `${data}, command: [sh, -c, "echo ${work}; sleep 1; exit 1"]`;
const runsAfter = (work: string) => `${data}, command: [sh, -c, "echo ${work}; sleep 99999"]`;
const rollbackAdvice = /If the previous version can read the data in \/data, roll back: shoal (.*)/;

for (const [what, variables, web, worker, state] of [
  ['exits with its data unchanged', 'START=99', exitsAfter('hello'), '', 'rollback_completed'],
  ['exits, as does its worker', 'START=99', exitsAfter('hello'), exitsAfter('hello'), 'rollback_completed'],
  ['exits after a migration', 'START=99', exitsAfter('migrate'), '', 'paused'],
  ["exits after its worker's migration", 'START=99', exitsAfter('hello'), exitsAfter('migrate'), 'paused'],
  ['never listens', 'START=9999', data, '', 'rollback_completed'],
  ['gives only 500', 'STATUS=500', data, '', 'rollback_completed'],
  ['gives only 500 while its worker runs', 'STATUS=500', data, runsAfter('hello'), 'rollback_completed'],
  ['exits while its worker runs', 'START=99', exitsAfter('hello'), runsAfter('hello'), 'rollback_completed'],
  ['is still migrating', 'START=9999', runsAfter('migrate'), '', 'paused'],
  ['gives only 500 while its worker migrates', 'STATUS=500', data, runsAfter('migrate'), 'paused'],
  ['writes while it is stopped', 'STATUS=500', runsAfter('saves-at-exit'), '', 'paused'],
] as const) {
  const others = (settings: string) => worker && `worker: {${common}, ${settings}}`;
  const settings = { web: data, labels: 'shoal.listen.timeout: 40s', others: others(data) };
  story(`and data that ${what} ends as ${state}`, settings, async (owner) => {
    await owner.deploy('');
    Object.assign(owner.settings, { web, others: others(worker) });
    const output = await owner.deploy(variables, 1);
    await owner.wait(20);
    assert.deepEqual([owner.state, rollbackAdvice.test(output)], [state, state === 'paused'], output);
    if (worker && state !== 'paused')
      assert.equal(owner.view.byName('Service', 'shop_worker')!.UpdateStatus?.State, state);
    for (const { Spec, Status } of owner.view.list('Task'))
      if (/migrate; sleep 99999/.test(JSON.stringify(Spec))) assert.equal(Status?.State, 'running');
  });
}

for (const volumes of ['', data, runsAfter('migrate')]) {
  story(
    `in front of it fails its command if it gives only 500, also without visitors: ${volumes}`,
    {},
    async (owner) => {
      const deploy = (variables: string, code: 0 | 1) => {
        owner.settings.others = `app: {${common}, ports: ["8000:80"], environment: [${variables}], ${volumes}}`;
        return owner.deploy('PROXY=1', code);
      };
      for (const variables of ['REACHED=0', 'REACHED=1']) await deploy(variables, 0);
      const output = await deploy('STATUS=500, START=8, REACHED=15', 1); // when a held connection is retried
      assert.match(output, /shop_web fails the request GET http:\/\/shop.test\/ with status 500/);
      const pauses = volumes.includes('migrate');
      assert.match(
        output,
        pauses ? /shop_app stays, because it may have changed the files/ : /was rolled back: shop_app: /,
      );
      if (pauses) await owner.shoal(rollbackAdvice.exec(output)![1]!);
      await owner.wait(10);
      assert.deepEqual([owner.problems, owner.tasks[0]!.Probe!.IsReference], ['', false]);
    },
  );
}

for (const [what, port, command] of [
  ['as a database that recovers slowly', 5432, ''],
  ['during maintenance', 80, 'stack maintenance on shop'],
] as const) {
  story(`in front of it is not failed by probes ${what}`, {}, async (owner) => {
    owner.settings.others = `app: {${common}, ports: ["8000:${port}"], environment: [REACHED=0, PORT=${port}]}`;
    await owner.deploy('PROXY=1');
    if (command) await owner.shoal(command);
    owner.settings.others = owner.settings.others.replace('REACHED=0', 'REACHED=0, STATUS=500');
    await owner.deploy('PROXY=1');
  });
}
