import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { findLocalProject, type ProjectChoice } from '../../src/cli/project/find-project.js';
import { loadProject } from '../../src/compose/load.js';
import { withFiles } from '../helpers/compose-judge/judge.js';
import { useProgram } from '../helpers/real-programs/programs.js';

interface Case extends ProjectChoice {
  /** Each Compose file also gets a service that is named after it. */
  tree: Record<string, string>;
  cwd?: string;
  env?: Record<string, string>;
}

const bases = ['compose.yaml', 'compose.yml', 'docker-compose.yml', 'docker-compose.yaml'];
const overrides = [
  'compose.override.yml',
  'compose.override.yaml',
  'docker-compose.override.yml',
  'docker-compose.override.yaml',
];
const empty = (...names: string[]) => Object.fromEntries(names.map((name) => [name, '']));
const named = {
  'compose.yml': 'name: file',
  '.env': 'COMPOSE_PROJECT_NAME=dotenv',
  other: 'COMPOSE_PROJECT_NAME=other',
};

const cases: Record<string, Case> = {
  ...Object.fromEntries(
    bases.map((name, at) => [
      `${name} before later names`,
      { tree: empty(...bases.slice(at), ...overrides.slice(at)) },
    ]),
  ),
  'an override file of another spelling': { tree: empty(bases[0]!, overrides[3]!) },
  'the nearest parent, with an odd name': {
    tree: empty('compose.yml', '_My Shöp.2/compose.yml', '_My Shöp.2/a/compose.override.yml'),
    cwd: '_My Shöp.2/a',
  },
  'the last name, with a variable': {
    tree: { 'compose.yml': 'name: a', 'compose.override.yml': 'name: My.$A', '.env': 'A=Shop' },
  },
  'an empty name': { tree: { 'compose.yml': 'name: ""' } },
  'a name in .env': { tree: named },
  "a name in the parent's .env": { tree: { ...named, 'a/b': '' }, cwd: 'a' },
  'a name in the environment': { tree: named, env: { COMPOSE_PROJECT_NAME: 'shell' } },
  '--project-name': { tree: named, env: { COMPOSE_PROJECT_NAME: 'shell' }, name: 'flag' },
  '--env-file': { tree: named, envFiles: ['other'] },
  COMPOSE_ENV_FILES: { tree: named, env: { COMPOSE_ENV_FILES: 'other' } },
  '--file': {
    tree: { ...named, ...empty('a/compose.yml', 'a/compose.override.yml'), 'a/.env': 'A=1' },
    files: ['a/compose.yml'],
  },
  'COMPOSE_FILE with a separator': {
    tree: empty('compose.yml', 'a.yml', 'b.yml'),
    env: { COMPOSE_FILE: 'a.yml;b.yml', COMPOSE_PATH_SEPARATOR: ';' },
  },
  'COMPOSE_FILE in .env': {
    tree: {
      ...empty('a/a.yml', 'b.yml'),
      '.env': 'COMPOSE_FILE=a/a.yml:b.yml\r\nA=outer\r\n',
      'a/.env': 'A=inner\nB=inner',
    },
  },
  "COMPOSE_FILE in the parent's .env": {
    tree: { ...empty('compose.yml', 'b.yml', 'a/b'), '.env': 'COMPOSE_FILE=b.yml' },
    cwd: 'a',
  },
  'a .env in a subdirectory': {
    tree: { 'compose.yml': '', '.env': 'A=outer\nB=outer', 'a/.env': 'A=inner\nCOMPOSE_PROJECT_NAME=inner' },
    cwd: 'a',
  },
};

describe('Shoal finds the same files, variables and name as Docker Compose', () => {
  const compose = join(useProgram('docker-compose'), 'bin', 'docker-compose');
  const withService = ([path, text]: [string, string]) => [
    path,
    /\.ya?ml$/.test(path) ? `${text}\nservices: {x${path.replace(/\W/g, '-')}: {image: "i-$A-$B"}}` : text,
  ];

  for (const [title, { tree, cwd: inner = '', env = {}, ...choice }] of Object.entries(cases)) {
    it(`for ${title}`, () =>
      withFiles(Object.fromEntries(Object.entries(tree).map(withService)), async (home) => {
        const cwd = join(home, inner);
        const flags = Object.entries({
          file: choice.files,
          'env-file': choice.envFiles,
          'project-name': choice.name,
        }).flatMap(([flag, values = []]) => [values].flat().map((value) => `--${flag}=${value}`));
        const theirs = JSON.parse(
          execFileSync(compose, [...flags, 'config', '--format', 'json'], {
            cwd,
            env: { ...env, HOME: home },
            encoding: 'utf8',
            stdio: 'pipe',
          }),
        );
        const surroundings = { env, readFile, home, directory: cwd, input: [], err: { write() {} } };
        const { stack, files, envFiles } = (await findLocalProject(surroundings, choice, cwd))!;
        const { services } = await loadProject(surroundings, files, { envFiles });
        const images = (all: [string, { image?: string | undefined }][]) =>
          all.map(([key, { image }]) => `${key} ${image}`).sort();
        assert.deepEqual([stack, images([...services])], [theirs.name, images(Object.entries(theirs.services))]);
      }));
  }
});
