import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import * as fc from 'fast-check';
import { comparableTaskSpec } from '../../../src/model/service/comparable-spec.js';
import { ApiFixture } from '../../helpers/api-fixture.js';
import { type CliEnvironment, cli } from '../../helpers/cli.js';
import { roundTripFile, roundTripFolder } from '../../helpers/round-trip-files.js';
import { scaled } from '../../helpers/seeds.js';

const numRuns = scaled(13);
/** A folder of people's projects, which are not a part of this one. */
const corpus = process.env.COMPOSE_CORPUS;

const deployOf = (path: string) => ['stack', 'deploy', '-d', '--resolve-image=never', '--no-build', '-c', path, 's'];

/** A cluster with the commands for its stack `s`. */
async function withCluster<T>(use: (cluster: ReturnType<typeof commandsOf>) => Promise<T>): Promise<T> {
  const api = await new ApiFixture().start();
  try {
    api.backend.initCluster();
    await api.addEmptyEngine();
    return await use(commandsOf(api));
  } finally {
    await api.stop();
  }
}

function commandsOf(api: ApiFixture) {
  const run = (args: string[], world?: CliEnvironment) => cli({ host: `unix://${api.socket}` }, args, world);
  const { view } = api.backend;
  const byName = <T extends { Spec: { Name: string } | null }>(objects: Iterable<T>) =>
    [...objects].map(({ Spec }) => Spec as NonNullable<T['Spec']>).sort((a, b) => (a.Name < b.Name ? -1 : 1));
  /** With names instead of IDs. */
  const portable = (value: unknown) => {
    const objects = [...view.list('Network'), ...view.list('Secret'), ...view.list('Config')];
    const text = JSON.stringify(value, (_, part) => (typeof part === 'bigint' ? String(part) : part));
    return JSON.parse(objects.reduce((all, { ID, Spec }) => all.replaceAll(ID, Spec!.Name), text));
  };
  return {
    run,
    deployed: () =>
      portable({
        services: byName(view.list('Service')).map((spec) => ({
          ...spec,
          TaskTemplate: comparableTaskSpec(spec.TaskTemplate!),
        })),
        networks: byName(view.list('Network')),
      }),
    contents: () => [
      ...byName(view.list('Secret')).map((spec) => ['secret', spec] as const),
      ...byName(view.list('Config')).map((spec) => ['config', spec] as const),
    ],
  };
}

/** Deploys a file, then the output of `stack config` in another folder and that of `stack export`, each in a new cluster. False if the file is refused. */
async function checkRoundTrips(path: string, world: CliEnvironment): Promise<boolean> {
  const networks: string[] = []; // external ones
  const first = await withCluster(async ({ run, deployed, contents }) => {
    for (
      let { code, err } = await run(deployOf(path), world);
      code !== 0;
      { code, err } = await run(deployOf(path), world)
    ) {
      const [, name] = /network "(.+)" is declared as external, but could not be found/.exec(err) ?? [];
      if (name === undefined || networks.includes(name)) return undefined;
      networks.push(name);
      await run(['network', 'create', '-d', 'overlay', name]);
    }
    if (deployed().services.length === 0) return undefined;
    const config = await run(['stack', 'config', '-c', path], { ...world, env: { COMPOSE_PROJECT_NAME: 's' } });
    const exported = await run(['stack', 'export', 's']);
    return { config: config.out, exported: exported.out, deployed: deployed(), contents: contents() };
  });
  if (first === undefined) return false;
  const elsewhere = '/elsewhere/c.yml';
  await withCluster(async ({ run, deployed, contents }) => {
    for (const name of networks) await run(['network', 'create', '-d', 'overlay', name]);
    const files = { ...world.files, [elsewhere]: first.config };
    const { code, err } = await run(deployOf(elsewhere), { ...world, files });
    if (/is the content of a variable/.test(err)) return; // which is not printed
    assert.equal(code, 0, `${path}: ${err}`);
    assert.deepEqual([path, deployed(), contents()], [path, first.deployed, first.contents]);
  });
  await withCluster(async ({ run, deployed }) => {
    for (const name of networks) await run(['network', 'create', '-d', 'overlay', name]);
    for (const [kind, { Name }] of first.contents) await run([kind, 'create', Name, '-'], { input: 'content' });
    const { code, err } = await run(deployOf(elsewhere), { files: { [elsewhere]: first.exported } });
    assert.equal(code, 0, `${path}: ${err}`);
    assert.deepEqual([path, deployed()], [path, first.deployed]);
  });
  return true;
}

describe('a stack that is printed and read again', () => {
  it('gives the same deployment, whatever its values are', async function () {
    this.timeout(numRuns * 4000);
    const property = fc.property(roundTripFile, async (file) => {
      const files = { ...roundTripFolder, '/s/c.yml': JSON.stringify(file) };
      if (await checkRoundTrips('/s/c.yml', { files })) return;
      assert.fail(await withCluster(async ({ run }) => (await run(deployOf('/s/c.yml'), { files })).err));
    });
    await fc.assert(property, { numRuns, endOnFailure: true });
  });

  if (corpus === undefined) return;
  const paths = readdirSync(corpus, { recursive: true, encoding: 'utf8' }).map((path) => resolve(corpus, path));
  for (const path of paths.filter((one) => /\.ya?ml$/.test(one) && /^services:/m.test(readFileSync(one, 'utf8')))) {
    it(`gives the same deployment, unless it is refused: ${path}`, async function () {
      this.timeout(60_000);
      if (!(await checkRoundTrips(path, { folder: resolve(corpus) }))) this.test!.title += ' (refused)';
    });
  }
});
