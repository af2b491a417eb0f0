import assert from 'node:assert/strict';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { packageRoot } from '../../src/model/package-root.js';
import { readingCases } from '../helpers/compose-judge/cases.js';
import { projectsIn } from '../helpers/compose-judge/corpus.js';
import { isReadAlikeByDockerStack } from '../helpers/compose-judge/docker-stack.js';
import { judge, type Verdict, withFiles } from '../helpers/compose-judge/judge.js';
import { generateProject } from '../helpers/compose-judge/projects.js';
import {
  type Example,
  exampleFiles,
  isNamed,
  projectOf,
  schemaExamples,
  schemaKeys,
} from '../helpers/compose-judge/schema-examples.js';
import { keysIn, specificationExamples } from '../helpers/compose-judge/specification.js';
import { useProgram } from '../helpers/real-programs/programs.js';
import { firstSeed, itInFull, scaled } from '../helpers/seeds.js';

const projects = scaled(100);
const firstProject = firstSeed * 1_000_000;
const onceFailed = [37410541000095];
/** A folder of people's projects, which are not a part of this one. */
const corpus = process.env.COMPOSE_CORPUS ?? join(packageRoot(), '..', 'shared', 'compose-corpus', 'files');

/** What Compose reads and a cluster cannot do: each with a remedy and the line. */
const refusals = [
  /property (?:models|provider|use_api_socket|entitlements|privileged) is not allowed; .+ \(.+:\d+\)$/,
  /is published twice: .+ \(.+:\d+\)$/,
];

const isWrong = (verdict: Verdict): verdict is Verdict & { text: string } =>
  verdict.kind === 'different' || (verdict.kind === 'refused' && !refusals.some((one) => one.test(verdict.text)));

describe('compose files, beside Docker Compose', function () {
  this.timeout(Math.max(300_000, projects * 1000));
  const compose = join(useProgram('docker-compose'), 'bin', 'docker-compose');

  itInFull('are read alike when they are generated from the whole grammar', async () => {
    const wrong: string[] = [];
    let alike = 0;
    for (const seed of [...onceFailed, ...Array.from({ length: projects }, (_, at) => firstProject + at)]) {
      const { files, ...reading } = generateProject(seed);
      const verdict = await withFiles(files, (directory) => judge(compose, { ...reading, directory }));
      if (verdict.kind === 'alike') alike++;
      if (isWrong(verdict)) wrong.push(`generateProject(${seed}): ${verdict.text}`);
    }
    assert.deepEqual(wrong, []);
    assert.ok(alike > projects * 0.7, `only ${alike} of ${projects} projects are valid`);
  });

  it('have no key in its schema that our examples of the specification lack', () => {
    const ours = new Set(specificationExamples.flatMap((example) => [...keysIn(example)]).map(({ name }) => name));
    const theirs = schemaKeys(compose);
    assert.ok(theirs.size > 300, `the schema has only ${theirs.size} keys`);
    assert.deepEqual([...theirs.difference(ours)], []);
  });

  itInFull('are read alike for each key and type of its schema', async () => {
    const wrong: string[] = [];
    const examples = schemaExamples(compose);
    const untried = new Set(examples.map(({ path }) => path));
    assert.ok(untried.size > 300, `the schema has only ${untried.size} keys`);
    // Many at once, for speed; where that is not alike, each half by itself.
    const check = async (some: readonly Example[]): Promise<void> => {
      const files = { ...exampleFiles, 'c.yml': JSON.stringify(projectOf(some)) };
      const verdict = await withFiles(files, (directory) =>
        judge(compose, { directory, composeFiles: ['c.yml'], profiles: ['*'] }),
      );
      if (verdict.kind !== 'alike' && some.length > 1) {
        await check(some.slice(0, some.length >> 1));
        return check(some.slice(some.length >> 1));
      }
      if (verdict.kind !== 'invalid') for (const { path } of some) untried.delete(path);
      if (isWrong(verdict)) wrong.push(`${some[0]!.path}: ${verdict.text}`);
    };
    await check(examples.filter(isNamed));
    for (const example of examples.filter((one) => !isNamed(one))) await check([example]);
    assert.deepEqual(wrong, []);
    assert.deepEqual([...untried], [], 'Compose accepts an example of each key');
  });

  for (const { what, files, note, ...reading } of readingCases) {
    it(`agree on this, and have a note if docker stack does not: ${what}`, () =>
      withFiles(files, async (directory) => {
        const verdict = await judge(compose, { ...reading, directory });
        assert.ok(verdict.kind === 'alike', 'text' in verdict ? verdict.text : '');
        const isAlike = await isReadAlikeByDockerStack(verdict.project, { ...reading, directory });
        // No note is due for what docker stack refuses, or where the file itself asks by a tag of Compose.
        const hasTag = Object.values(files).some((text) => /!(?:reset|override)/.test(text));
        if ((isAlike !== undefined && !hasTag) || note !== undefined) assert.equal(isAlike, note === undefined);
      }));
  }

  if (existsSync(corpus)) {
    it('are read alike when people wrote them', async () => {
      const wrong: string[] = [];
      let alike = 0;
      for (const { path, directory, composeFiles } of projectsIn(corpus)) {
        const hasProfiles = readFileSync(path, 'utf8').includes('profiles:');
        for (const profiles of hasProfiles ? [[], ['*']] : [[]]) {
          const verdict = await judge(compose, { directory, composeFiles, profiles });
          if (verdict.kind === 'alike') alike++;
          if (isWrong(verdict)) wrong.push(`${path}: ${verdict.text}`);
        }
      }
      assert.deepEqual(wrong, []);
      assert.ok(alike > 0, `${corpus} has no project that Compose accepts`);
    });
  }
});
