import assert from 'node:assert/strict';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { basename, join, relative, resolve } from 'node:path';
import { packageRoot } from '../../src/model/package-root.js';
import { allMutants, type HuntedMutant } from '../simulation/hunts.js';

// What can be checked of the sources' structure is checked here (docs/internals/architecture.md, "Layout").

const root = packageRoot();
const src = join(root, 'src');

/** Whom each folder of src/ may import from, besides itself. */
const mayImport: Record<string, readonly string[]> = {
  model: [],
  template: ['model'],
  compose: ['model', 'template'],
  raft: ['model'],
  store: ['model', 'raft'], // the store is the state machine that Raft's interface asks for
  scheduler: ['model'],
  network: ['model', 'template', 'store'],
  security: ['model'],
  manager: ['model', 'template', 'raft', 'store', 'scheduler', 'network', 'security'],
  worker: ['model', 'template', 'network', 'security'],
  api: ['model', 'template', 'compose', 'store', 'manager', 'worker'],
  daemon: ['model', 'template', 'raft', 'store', 'scheduler', 'network', 'security', 'manager', 'worker', 'api'],
  lab: ['model'],
  cli: ['model', 'template', 'compose', 'daemon', 'lab'],
  dashboard: ['model', 'manager', 'api'], // in the browser: their types, and what uses nothing of Node.js
};

/** The lists in src/features/, and the layer of each. The files of a feature have the layers of the lists that lead to them. */
const layerOfList: Record<string, string> = {
  'labels.ts': 'model',
  'validation.ts': 'model',
  'claims.ts': 'store',
  'status.ts': 'manager',
  'planning.ts': 'manager',
  'controllers.ts': 'manager',
  'dispatcher.ts': 'manager',
  'node.ts': 'worker',
  'routes.ts': 'api',
  'rights.ts': 'api',
  'change-checks.ts': 'api',
  'change-reviews.ts': 'api',
  'service-writes.ts': 'manager',
  'cluster-writes.ts': 'api',
  'trash-sources.ts': 'api',
  'daemon.ts': 'daemon',
  'commands.ts': 'cli',
  'cluster-flags.ts': 'cli',
  'inspect.ts': 'cli',
  'panels.tsx': 'dashboard',
};

function sourcesBelow(folder: string): string[] {
  return readdirSync(folder, { recursive: true, encoding: 'utf8' })
    .filter(
      (name) =>
        /\.tsx?$/.test(name) &&
        !name.endsWith('.d.ts') &&
        !name.startsWith('generated') &&
        !name.includes('/generated/'),
    )
    .map((name) => join(folder, name));
}

function sourceOf(imported: string): string {
  const path = imported.replace(/\.js$/, '.ts');
  return existsSync(path) ? path : `${path}x`;
}

/** The sources that a file imports. */
function importsOf(file: string): string[] {
  const text = readFileSync(file, 'utf8');
  return [...text.matchAll(/(?:from|import\()\s*'(\.[^']+)'/g)].map((match) =>
    sourceOf(resolve(file, '..', match[1] as string)),
  );
}

/** Packages that are loaded together with `files`: not those of types, nor those behind an `import()`. */
function packagesLoadedBy(files: readonly string[]): Set<string> {
  const seen = new Set(files);
  const packages = new Set<string>();
  for (const file of seen) {
    const loads = readFileSync(file, 'utf8').matchAll(/^(?:import|export) (?!type )(?:[^';]* from )?'([^']+)'/gm);
    for (const [, name = ''] of loads) {
      if (name.startsWith('.')) seen.add(resolve(file, '..', name).replace(/\.js$/, '.ts'));
      else if (!name.startsWith('node:')) packages.add(name);
    }
  }
  return packages;
}

/** Files of a circle of imports, types included, that each file is in; empty when imports form no circle. */
function circularImports(files: readonly string[]): string[] {
  const isDone = new Map<string, boolean>(); // false while its imports are followed
  const found: string[] = [];
  const follow = (file: string, path: readonly string[]): void => {
    if (isDone.get(file) === false) found.push([...path.slice(path.indexOf(file)), file].map(fromRoot).join(' → '));
    if (isDone.has(file)) return;
    isDone.set(file, false);
    for (const source of importsOf(file)) {
      if (files.includes(source)) follow(source, [...path, file]);
    }
    isDone.set(file, true);
  };
  for (const file of files) follow(file, []);
  return found;
}

/** Names that a file declares and exports. */
function exportsOf(file: string): string[] {
  const declared = /^export (?:abstract |async )*(?:function\*?|class|interface|type|const|let|enum) (\w+)/gm;
  return [...new Set([...readFileSync(file, 'utf8').matchAll(declared)].map((match) => match[1] as string))];
}

/** The one folder that knows earlier releases. Its steps cut across layers and features, and the core has a few entries to it. */
const isMigration = (path: string) => folderOf(path) === 'migrations';

const fromRoot = (path: string) => relative(root, path);
const folderOf = (path: string) => relative(src, path).split('/')[0] as string;

const inFeatures = (path: string) => relative(join(src, 'features'), path);
/** The name of the feature that a file belongs to; undefined for the core and the lists. */
const featureOf = (path: string) => /^([\w-]+)\//.exec(inFeatures(path))?.[1];
/** Of the core and the lists. */
const layerOf = (path: string) => layerOfList[inFeatures(path)] ?? folderOf(path);

/** The files of features that a list leads to. */
function filesOfList(list: string): string[] {
  const reached = new Set(importsOf(join(src, 'features', list)));
  for (const file of reached) for (const source of importsOf(file).filter(featureOf)) reached.add(source);
  return [...reached];
}

/** The layer of a file that a list leads to. */
function layerIn(list: string, file: string): string {
  const rpcClients = ['cluster-upgrade/transfer/upgrade-peer.ts', 'project-files/plan/project-nodes.ts'];
  if (rpcClients.includes(inFeatures(file))) return 'manager'; // routes use them
  if (list !== 'daemon.ts' || basename(file) === list) return layerOfList[list]!;
  // Like the daemon itself, its entries only compose parts of managers and workers.
  return importsFromAbove(file, 'manager').length === 0 ? 'manager' : 'worker';
}

/** The other features that a feature says it imports. */
function dependenciesOf(feature: string): string[] {
  const file = join(src, 'features', feature, 'dependencies.json');
  return existsSync(file) ? JSON.parse(readFileSync(file, 'utf8')) : [];
}

const listsOf = (layer: string) => Object.keys(layerOfList).filter((list) => layerOfList[list] === layer);

/** What the file imports although its layer may not. */
function importsFromAbove(file: string, layer: string): string[] {
  return importsOf(file)
    .filter((target) => !featureOf(target) && !isMigration(target))
    .filter((target) => ![layer, ...(mayImport[layer] ?? [])].includes(layerOf(target)))
    .map((target) => `${fromRoot(file)} (${layer}) imports ${fromRoot(target)}`);
}

describe('the structure of the sources', () => {
  const files = sourcesBelow(src);

  const core = files.filter((file) => !featureOf(file) && !isMigration(file));

  it('has only folders and lists of features that the layout knows', () => {
    const unknown = core.filter((file) => mayImport[layerOf(file)] === undefined);
    assert.deepEqual(unknown.map(fromRoot), []);
  });

  it('imports one way', () => {
    assert.deepEqual(
      core.flatMap((file) => importsFromAbove(file, layerOf(file))),
      [],
    );
  });

  it('reaches the migrations only where state is opened, replayed or upgraded', () => {
    const entries = files.filter((file) => !isMigration(file) && importsOf(file).some(isMigration));
    assert.deepEqual(entries.map(fromRoot).sort(), [
      'src/cli/lab/hosts.ts',
      'src/cli/upgrade/upgrade.ts',
      'src/daemon/main.ts',
      'src/features/cluster-upgrade/cli/upgrade-command.ts',
      'src/manager/backup/open-backup.ts',
      'src/manager/controllers/feature-level.ts',
      'src/manager/controllers/leader-controllers.ts',
      'src/manager/runtime/manager-runtime.ts',
      'src/network/routes/network-table.ts',
      'src/store/files-in-use.ts',
      'src/store/networks.ts',
      'src/store/transaction.ts',
    ]);
  });

  it('does so in features', () => {
    const wrong = Object.keys(layerOfList).flatMap((list) =>
      filesOfList(list).flatMap((file) => importsFromAbove(file, layerIn(list, file))),
    );
    assert.deepEqual(wrong, []);
  });

  it('lets the core reach a feature only through the lists', () => {
    const wrong = core
      .filter((file) => !(inFeatures(file) in layerOfList))
      .flatMap((file) =>
        importsOf(file)
          .filter(featureOf)
          .map((target) => `${fromRoot(file)} imports ${fromRoot(target)}`),
      );
    assert.deepEqual(wrong, []);
  });

  it('uses a list of features only as a whole, and never an entry by its name', () => {
    // A list whose order matters exports one array, whose entries have no names.
    const isArray = (list: string) =>
      /^export const \w+: readonly \w+\[\] = \[$/.test(
        readFileSync(list, 'utf8')
          .match(/^export .*/gm)!
          .join(),
      );
    const wrong = files.filter((file) => {
      const lists = importsOf(file).filter((target) => inFeatures(target) in layerOfList && !isArray(target));
      if (lists.length === 0) return false;
      const text = readFileSync(file, 'utf8');
      const names = [...text.matchAll(/^import \* as (\w+) from '[./]+\/features\/[\w-]+\.js'/gm)].map(
        ([, name]) => name,
      );
      const picksEntry = new RegExp(`(?<![\\w./-])(${names.join('|')})(\\.\\w|\\[)|\\} = (${names.join('|')});`);
      return names.length !== lists.length || picksEntry.test(text);
    });
    assert.deepEqual(wrong.map(fromRoot), []);
  });

  const features = [...new Set(files.flatMap((file) => featureOf(file) ?? []))];

  it('lets a feature import exactly the features that its dependencies.json names', () => {
    for (const feature of features) {
      const targets = files.filter((file) => featureOf(file) === feature).flatMap(importsOf);
      const imported = new Set(targets.map(featureOf).filter((other) => other && other !== feature));
      assert.deepEqual({ [feature]: [...imported].sort() }, { [feature]: dependenciesOf(feature).sort() });
    }
  });

  it('has no feature that depends on itself through others', () => {
    const circular = features.filter((feature) => {
      const reached = new Set(dependenciesOf(feature));
      for (const one of reached) for (const next of dependenciesOf(one)) reached.add(next);
      return reached.has(feature);
    });
    assert.deepEqual(circular, []);
  });

  it('loads no package for a command that only the daemon needs', () => {
    const commands = [...files.filter((file) => folderOf(file) === 'cli'), ...listsOf('cli').flatMap(filesOfList)];
    assert.deepEqual([...packagesLoadedBy(commands)].sort(), [
      '@exodus/bytes/encoding-lite.js',
      'commander',
      'croner',
      'ignore',
      'protobufjs',
      'yaml',
    ]); // all but the first two for stacks
  });

  it('loads no package for the table of labels, from which commands have flags', () => {
    assert.deepEqual([...packagesLoadedBy([join(src, 'model/labels/label-table.ts')])], []);
  });

  it('has no circle of imports', () => {
    assert.deepEqual(circularImports(files), []);
  });

  it('exports no name from two files', () => {
    const exporters = new Map<string, string[]>();
    for (const file of files) {
      for (const name of exportsOf(file)) exporters.set(name, [...(exporters.get(name) ?? []), fromRoot(file)]);
    }
    assert.deepEqual(
      [...exporters].filter(([, from]) => from.length > 1),
      [],
    );
  });

  const planning = [
    'src/scheduler/',
    'src/raft/core/',
    'src/manager/reconcile/',
    ...['autoscaling', 'canary-', 'image-following', 'lease-', 'schedule'].map((name) => `src/model/service/${name}`),
    ...listsOf('manager').flatMap(filesOfList).map(fromRoot),
    'src/manager/controllers/',
  ];
  const filesWith = (text: RegExp, paths: readonly string[]) =>
    files
      .map(fromRoot)
      .filter(
        (file) => paths.some((path) => file.startsWith(path)) && text.test(readFileSync(join(root, file), 'utf8')),
      );

  it('keeps time, chance and I/O out of the pure parts', () => {
    const reached =
      /Date\.now|new Date\(\)|Math\.random|system(Clock|Random)|setTimeout|setInterval|performance\.now|from 'node:(fs|net|http|child_process|crypto)/;
    assert.deepEqual(filesWith(reached, [...planning, 'src/manager/status/']), []);
  });

  it('lets no module that plans remember anything, but what follows from a spec or its labels, which never change', () => {
    const memory =
      /^(export )?(let |const \w+(: (?!readonly ).*)? = (\[\]|\{\}|new (?!WeakMap<(TaskSpec|Labels),)(Weak)?(Map|Set)(<.*>)?\(\));)/m;
    assert.deepEqual(filesWith(memory, planning), []);
    assert.deepEqual(filesWith(/\bmemoized(\(|<(?!(TaskSpec|Labels),))/, planning), []);
  });

  it('lets compose files reach the disk and the environment through their surroundings only', () => {
    const reached = /'(node:)?(fs|os|child_process)[/']|\bprocess\.[a-z]/;
    const wrong = files.filter((file) => folderOf(file) === 'compose' && reached.test(readFileSync(file, 'utf8')));
    assert.deepEqual(wrong.map(fromRoot), []);
  });

  it('leaves no note for later in the sources', () => {
    const wrong = files.filter((file) => /\b(TODO|FIXME|XXX|HACK)\b|not implemented/i.test(readFileSync(file, 'utf8')));
    assert.deepEqual(
      wrong.map((file) => relative(root, file)),
      [],
    );
  });

  it('has one place for each deliberate bug that is to be found, and the unit test that it names', () => {
    const places = ({ file, find }: HuntedMutant) =>
      readFileSync(join(root, 'dist', file), 'utf8').split(find).length - 1;
    assert.deepEqual(
      allMutants.filter((mutant) => places(mutant) !== 1).map(({ name }) => name),
      [],
    );
    const unitTests = allMutants.flatMap(({ unitTest }) => unitTest ?? []);
    assert.deepEqual(
      unitTests.filter((path) => !existsSync(join(root, 'dist/test', path))),
      [],
    );
  });

  it('has no source that nothing imports', () => {
    const everywhere = [...files, ...['test', 'bench', 'deploy'].flatMap((folder) => sourcesBelow(join(root, folder)))];
    const imported = new Set(everywhere.flatMap(importsOf));
    // started by path, not imported
    const programs = [
      'cli/main',
      'cli/reference/write',
      'lab/load-generator',
      'lab/http-client',
      'lab/delay-program',
      'daemon/sockets/remount-program',
      'features/project-files/installer/program',
      'features/stacks/pasted/reader-program',
      'features/git-deploy/program/git-program',
      'features/host-paths/program',
      'features/releases/data-check/program',
      'features/https/process/entrance-program',
      'features/https/acme/lego/lego-program',
      'features/leases/watchdog/watchdog-program',
      'features/task-access/port-forward/relay-program',
      'features/volume-data/copier/copier-program',
      'features/volume-data/machine/swap-program',
      'features/volume-data/restic/program/restic-program',
      'migrations/check/preinst-program',
      'network/dns/interim-program',
    ].map((name) => `src/${name}.ts`);
    programs.push('src/dashboard/main.tsx');
    const dead = files.filter((file) => !imported.has(file)).map((file) => relative(root, file));
    assert.deepEqual(
      dead.filter((file) => !programs.includes(file)),
      [],
    );
  });
});
