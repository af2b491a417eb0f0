import assert from 'node:assert/strict';
import { type Random, seededRandom } from '../../../src/model/random.js';
import { type Program, routed, VisitedCluster } from '../../helpers/deployments/visited-cluster.js';
import { app } from '../../helpers/image-updates/following-cluster.js';
import { crashAll, incidents } from './incidents.js';

// The numbers of the rules are those of docs/reference/releases.md.

/** From the first failure that counts until only the old release serves. */
const rollback_s_max = 30;
const crashAfter_s = 40;

/** A site with 20 requests a second, a worker, a store of files and a database. */
class Site {
  readonly counts: Record<string, number> = {};
  readonly story: string[] = [];
  readonly usualErrors: number;
  readonly replicas: number;
  /** The build of the last release that was to stay. */
  good = '0';
  /** The last build that has changed the schema. Those before it exit at once. */
  schema = 0;
  storeTag = 'store';
  #build = 0;

  constructor(
    readonly cluster: VisitedCluster,
    readonly random: Random,
  ) {
    [this.usualErrors, this.replicas] = [this.pick([0, 0.05, 0.05]), this.pick([1, 1, 3])];
    this.story.push(`${this.replicas} replicas, error rate ${this.usualErrors}`);
    cluster.push(this.storeTag);
  }

  pick = <T>(choices: readonly T[]): T => choices[this.random.below(choices.length)]!;

  note(what: string): void {
    this.counts[what] = (this.counts[what] ?? 0) + 1;
    this.story.push(what);
  }

  mayLoseLeader(): boolean {
    if (this.random.below(3) > 0) return false;
    this.note('lostLeaders');
    if (this.random.below(2) === 0) this.cluster.restartDaemon();
    else this.cluster.changeLeader();
    return true;
  }

  /** Deploys the next build of the site and its worker, and returns it. */
  async ship(program: Program = {}, { prefix = '', deploy = '', others = '', storeTag = this.storeTag } = {}) {
    const { cluster } = this;
    const number = this.#build++;
    const build = `${prefix}${number}`;
    const services = [
      `worker: {image: "${cluster.push(`w${build}`)}"}`,
      `store: {image: "${app}:${storeTag}", volumes: ["/srv/files:/files"]}`,
      others,
    ];
    const usual = { errors: () => this.usualErrors, exits: () => number < this.schema };
    await cluster.ship(
      build,
      { ...usual, ...program },
      routed(`replicas: ${this.replicas}, ${deploy}`),
      services.join(),
    );
    return build;
  }

  serves = (build: string): boolean => this.cluster.builds().join() === Array(this.replicas).fill(build).join();

  /** Lets the release end. Rules 1 and 8: all its services are where the one phase says, and so is the history. */
  async expect(build: string, phase: 'succeeded' | 'rolled-back' | 'failed', culprit = ''): Promise<void> {
    const { cluster } = this;
    cluster.visit(600, () => cluster.isDecided);
    const { Phase, Fault, Remark } = cluster.releaseOf()!;
    assert.equal(Phase, phase, `the release is ${Phase}, not ${phase}: ${Fault?.Message}. ${Remark}`);
    cluster.visit(60, () => this.serves(build) && cluster.builds('worker').length === 1);
    assert.ok(this.serves(build), `the site runs ${cluster.builds()}, not ${build}`);
    assert.deepEqual(cluster.builds('worker'), [`w${build}`], 'the worker has not shared the fate of the site');
    const outcome = (await cluster.history('{{.Outcome}}')).at(-1)!;
    assert.match(
      outcome,
      new RegExp(phase === 'succeeded' ? '^succeeded' : `^failed .*${culprit}`),
      `the history says: ${outcome}`,
    );
    this.good = build;
  }
}

async function shipBad(site: Site, program: Program, from_s: number, leaderDelay_s: number): Promise<void> {
  const { cluster, good } = site;
  await site.ship(program);
  site.mayLoseLeader();
  const passed_s = cluster.visit(from_s + 5);
  const delay_s = site.mayLoseLeader() ? leaderDelay_s : 0; // the next leader needs its own evidence
  const taken_s = passed_s + cluster.visit(300, () => site.serves(good)) - from_s;
  assert.ok(taken_s <= rollback_s_max + delay_s, `the old release was back after ${taken_s} s`);
  await site.expect(good, 'rolled-back', 'shop_web');
  cluster.visit(10 + site.random.below(60));
}

const stories: Record<string, (site: Site) => Promise<void>> = {
  /** Rules 3, 6 and 8. */
  async good(site) {
    const { cluster, random } = site;
    const [store] = cluster.builds('store');
    cluster.push(site.storeTag, `${store}+`);
    const build = await site.ship();
    const taken_s = cluster.visit(60, () => cluster.state.endsWith('watching'));
    assert.ok(taken_s >= 2 && taken_s < 5 + 2 * site.replicas, `the release was done after ${taken_s} s`);
    assert.deepEqual(cluster.builds('store'), [store], 'the unchanged service with data has got a newer image');
    site.mayLoseLeader();
    cluster.visit(10 + random.below(100));
    const [name, happen] = site.pick(Object.entries(incidents));
    site.note(name);
    await happen(cluster, random);
    cluster.visit(random.below(20));
    site.mayLoseLeader();
    await site.expect(build, 'succeeded');
  },

  /** Rule 3. */
  async refusedSchema(site) {
    const { cluster } = site;
    const build = await site.ship();
    cluster.visit(20);
    site.schema = Number(build);
    for (let count = 0; count < 2; count++) {
      crashAll(cluster);
      cluster.visit(25 + site.random.below(30));
    }
    await site.expect(build, 'succeeded');
  },

  async failsHalf(site) {
    const from_s = site.pick([0, site.random.below(240)]);
    await shipBad(site, { errors: (age_s) => (age_s >= from_s ? 0.5 : site.usualErrors) }, from_s, 5);
  },

  /** Its second crash counts. */
  crashes: (site) => shipBad(site, { exitsAfter_s: crashAfter_s }, 2 * crashAfter_s, 0),

  /** Rule 2. */
  async paused(site) {
    const { cluster, good } = site;
    await site.ship({}, { prefix: 'bad', deploy: 'update_config: {failure_action: pause}' });
    cluster.visit(20);
    site.mayLoseLeader();
    if (site.random.below(2) === 0) crashAll(cluster);
    else await incidents.drain!(cluster, site.random);
    cluster.visit(60, () => site.serves(good));
    assert.ok(site.serves(good), `after a restart the site runs [${cluster.builds()}], not ${good}`);
    await site.expect(await site.ship(), 'succeeded');
  },

  /** Rule 4. */
  async data(site) {
    const { cluster, good } = site;
    const [IsDataUnchanged, [before]] = [site.random.below(2) === 0, cluster.builds('store')];
    const storeTag = `store${site.story.length}`;
    cluster.push(storeTag);
    await site.ship({}, { storeTag });
    cluster.visit(120, () => {
      for (const task of cluster.running('store'))
        if (cluster.buildOf({ TaskTemplate: task.Spec }) === storeTag)
          cluster.end(task, { State: 'failed', IsDataUnchanged });
      return cluster.isDecided;
    });
    const kept = cluster.buildOf(cluster.stored('store').Spec);
    assert.equal(
      kept,
      IsDataUnchanged ? before : storeTag,
      `the store has ${kept}; its data is unchanged: ${IsDataUnchanged}`,
    );
    await site.expect(good, IsDataUnchanged ? 'rolled-back' : 'failed', 'shop_store');
    if (!IsDataUnchanged) site.storeTag = storeTag;
    await site.expect(await site.ship(), 'succeeded');
  },

  /** Rule 5. */
  async job(site) {
    const { cluster } = site;
    const job = () => `migrate: {image: "${cluster.push(`job${site.story.length}`)}", deploy: {mode: replicated-job}}`;
    const runs = () =>
      [...cluster.store.tasksOfService(cluster.stored('migrate').ID)].filter(
        ({ Status, DesiredState }) => Status?.State === 'running' && DesiredState === 'complete',
      );
    cluster.keepsRunning = true;
    const first = await site.ship({}, { others: job() });
    cluster.visit(20);
    const [run] = runs();
    site.note('secondJob');
    const second = await site.ship({}, { others: job() });
    site.mayLoseLeader();
    cluster.visit(30 + site.random.below(60));
    assert.deepEqual(
      runs().map(({ ID }) => ID),
      [run!.ID],
      'the job was interrupted, or runs beside its successor',
    );
    assert.ok(site.serves(first), 'the next release has not waited for the job');
    cluster.keepsRunning = false;
    cluster.end(run!, { State: 'complete' });
    await site.expect(second, 'succeeded');
  },

  /** Rule 7. */
  async seed(site) {
    const { cluster } = site;
    const seed = `seed${site.story.length}`;
    const build = await site.ship({}, { others: `seed: {image: "${cluster.push(seed)}"}` });
    for (const State of ['failed', 'complete']) {
      cluster.visit(30);
      assert.deepEqual(cluster.builds('seed'), [seed], 'a container that has failed was not restarted');
      cluster.end(cluster.running('seed')[0]!, { State });
    }
    await site.expect(build, 'succeeded');
    assert.deepEqual(cluster.builds('seed'), [], 'a container that has exited with 0 was restarted');
  },
};

/** Good and bad releases, incidents around them, and leaders that are lost. */
export async function simulateReleases(seed: number): Promise<object> {
  const cluster = await new VisitedCluster(seed).start();
  const site = new Site(cluster, seededRandom(-seed));
  const kinds = ['good', 'failsHalf', ...Array.from({ length: 4 }, () => site.pick(['good', ...Object.keys(stories)]))];
  try {
    await site.ship();
    cluster.visit(30);
    while (kinds.length > 0) {
      const [kind] = kinds.splice(site.random.below(kinds.length), 1);
      site.note(kind!);
      await stories[kind!]!(site);
    }
    return site.counts;
  } catch (error) {
    if (error instanceof Error) error.message += `\n\n${site.story.join(', ')}`;
    throw error;
  } finally {
    await cluster.api.stop();
  }
}
