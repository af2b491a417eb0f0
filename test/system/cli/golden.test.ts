import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { flagTopics } from '../../../src/cli/help/topics.js';
import { packageRoot } from '../../../src/model/package-root.js';
import { splitWords } from '../../../src/model/shell-words.js';
import { cli } from '../../helpers/cli.js';
import { type FakeDaemon, startFakeDaemon } from '../../helpers/fake-daemon.js';
import { differences, envFile, environment, routes } from '../../unit/cli/golden/cluster.js';
import { changesSent, stackEnvironment, stackRoutes, stacksFolder } from '../../unit/cli/golden/stacks.js';
import { rootFiles, swarmChangesSent, swarmRoutes } from '../../unit/cli/golden/swarm.js';

interface Golden {
  line: string;
  code: number;
  sent?: { query: Record<string, string>; changes: Record<string, unknown> }[];
  error?: string;
}

const folder = join(packageRoot(), 'test', 'unit', 'cli', 'golden');
const [recording = ''] = readdirSync(folder).filter((name) => name.endsWith('.jsonl'));
const goldens = readFileSync(join(folder, recording), 'utf8')
  .trim()
  .split('\n')
  .map((line) => JSON.parse(line) as Golden);

/** Docker's first words of a mistake; where it only says "no", we say what is allowed too. */
function assertSays(err: string, golden: string): void {
  const [said = ''] = err.split('\n');
  const words = (text: string) => text.replaceAll('docker', 'shoal').replace(/['"`]/g, '').toLowerCase();
  const kept = words(golden)
    .replace(/\.$/, '')
    .replace(/: (strconv\.|invalid syntax|time: |eof).*$/, '');
  assert.ok(words(said).startsWith(kept), `said:   ${said}\ndocker: ${golden}`);
}

/**
 * What Docker's client drops from compose files, or cannot say: labels for addresses of ports, order and options of containers, folders to create, the
 * name of a container as an alias (`fixed`), and `restart: "no"`.
 */
function withoutAdditions(sent: unknown): unknown {
  return JSON.parse(JSON.stringify(sent), (key, value) => {
    if (key.startsWith('shoal.') || key === 'CreateMountpoint') return undefined;
    if (key === 'BindOptions' && Object.keys(value).length === 0) return undefined;
    if (key === 'RestartPolicy' && value.Condition === 'none') return undefined;
    return key === 'Aliases' ? value.filter((alias: string) => alias !== 'fixed') : value;
  });
}

/** Refused by Docker's client, but valid in the Compose specification. */
const acceptedFiles = ['wrong-envtype.yml', 'wrong-health.yml', 'wrong-version.yml'];

/** Help without the paragraphs that Docker does not have. */
function withoutOwn(help: string): string {
  return help.replace(/\n\n(?:Beyond Docker|Examples):(?:\n+ .*)+/g, '');
}

/** Usage, description and the unmarked flags, whatever their order, headings and line breaks. */
function withoutTopics(help: string): string {
  const rows = help.replace(/\n {9,}(?=[^ *]|\* [^A-Z])/g, ' ').match(/^ +-.*/gm) ?? [];
  const unmarked = rows.filter((row) => !/^ +(?:-\w, )?--\S+(?: \S+)? +\* /.test(row));
  return [...help.split('\n\n', 2), ...unmarked.map((row) => row.replace(/ +/g, ' ')).sort()].join('\n');
}

describe('help', () => {
  const text = readFileSync(join(folder, recording.replace('.jsonl', '-help.txt')), 'utf8');
  for (const part of text.split('### ').slice(1)) {
    const [command = '', ...lines] = part.split('\n');
    it(`of ${command} is Docker's`, async () => {
      const daemon = await startFakeDaemon();
      const { code, out } = await cli(daemon, [...command.split(' '), '--help']);
      await daemon.close();
      assert.equal(code, 0);
      const dockers = lines
        .join('\n')
        .replace(/docker (?=config|node|secret|service|stack|swarm)/g, 'shoal ')
        .replace(/(--dispatcher-heartbeat[\s\S]*?default\s+)5s/, (_all, start) => `${start}1s`) // failures are detected sooner
        .replace('swarm init [OPTIONS]', '$& [ssh://SERVER]')
        .replace('stack services to converge (default true)', 'stack services to converge'); // we wait
      if (`shoal ${command}` in flagTopics) assert.equal(withoutTopics(withoutOwn(out)), withoutTopics(dockers));
      else assert.equal(withoutOwn(out), dockers);
    });
  }
});

describe(`stack deploy, held against ${recording.replace('.jsonl', '')}`, () => {
  interface Deployment {
    line: string;
    code: number;
    err: string;
    sent: unknown[];
    /** What `stack config` prints of the same files. */
    config?: string;
  }
  const text = readFileSync(join(folder, recording.replace('.jsonl', '-stacks.json')), 'utf8');
  const deployments = JSON.parse(text.replaceAll('/stacks', stacksFolder)) as Deployment[];
  /** Without what Docker says of keys that it ignores, or will do in a later version, and what we say of each place in the file. */
  const words = (err: string) =>
    err
      .replace(/time="[^"]*" level=warning msg="(.*)"/g, '$1')
      .replaceAll('\\"', '"')
      .split('\n')
      .filter(
        (line) =>
          line !== '' &&
          !/--detach=false|external\.name is deprecated|^ignoring IP-address|^Ignoring (unsupported|deprecated) options|^(container_name|expose): |\.yml:\d+: | becomes |^Numbers and times are normalized/.test(
            line,
          ),
      );
  let daemon: FakeDaemon;
  before(async () => {
    daemon = await startFakeDaemon(stackRoutes);
  });
  after(() => daemon.close());

  const world = { env: { ...environment, ...stackEnvironment }, folder: stacksFolder };
  const withPaths = (line: string) =>
    line.split(' ').map((word) => (word.endsWith('.yml') ? join(stacksFolder, word) : word));

  for (const { line, config = '' } of deployments.filter(({ code }) => code === 0)) {
    it(`stack config ${line}`, async () => {
      const files = withPaths(line).filter((word) => word === '-c' || word.endsWith('.yml'));
      const { code, out, err } = await cli(daemon, ['stack', 'config', ...files], world);
      // As Compose prints it, so that it can be read again: without the env files, which are applied, and with `$$` for a dollar sign.
      const readable = config.replace(/^ +env_file:\n(?: +- .*\n)+/gm, '').replaceAll('$', '$$$$');
      assert.deepEqual([code, out.replace(/^ +host_ip: .*\n/gm, '')], [0, readable], err);
    });
  }

  const isAccepted = (line: string) => acceptedFiles.some((file) => line.includes(file));
  for (const { line } of deployments.filter((each) => isAccepted(each.line))) {
    it(`${line}, which Docker refuses`, async () => {
      const { code, err } = await cli(daemon, ['stack', 'deploy', '-d', ...withPaths(line)], world);
      assert.deepEqual([code, err], [0, '']);
    });
  }
  for (const { line, code, err, sent } of deployments.filter((each) => !isAccepted(each.line))) {
    it(line, async () => {
      daemon.requests.length = 0;
      const result = await cli(daemon, ['stack', 'deploy', '-d', ...withPaths(line)], world);
      assert.equal(result.code, code, result.err);
      if (code === 0) {
        assert.deepEqual(withoutAdditions(changesSent(daemon)), sent);
        assert.deepEqual(words(result.err), words(err));
      } else {
        assert.deepEqual(changesSent(daemon), [], 'a stack that is wrong is refused before anything is made');
        const said = words(result.err).at(-1) ?? '';
        const golden = words(err).at(-1) ?? '';
        const mine = /^(yaml: line \d+|services\.web\.ports\.0|.*memory|.*required variable)/.exec(said)?.[0];
        // We add the remedy, and where it is.
        assert.ok(
          said.startsWith(golden) || (mine !== undefined && /yaml|ports|memory|required variable/.test(golden)),
          `said:   ${said}\ndocker: ${golden}`,
        );
      }
    });
  }
});

/** Refused or dropped by Docker, and done by us. */
const beyondDocker = ['create -d -p 1.2.3.4:80:90 img', 'update -d --log-opt a=b n'];

describe(`service commands, held against ${recording.replace('.jsonl', '')}`, () => {
  let daemon: FakeDaemon;
  before(async () => {
    daemon = await startFakeDaemon(routes);
  });
  after(() => daemon.close());

  for (const golden of goldens.filter(({ line }) => !beyondDocker.includes(line))) {
    it(`service ${golden.line}`, async () => {
      daemon.requests.length = 0;
      const result = await cli(daemon, ['service', ...splitWords(golden.line)], {
        env: environment,
        files: { [envFile.path]: envFile.content },
      });
      assert.equal(result.code, golden.code, result.err);
      if (golden.error !== undefined) {
        assertSays(result.err, golden.error);
        return;
      }
      const reference = golden.line.split(' ').at(-1) ?? '';
      const sent = daemon.requests
        .filter(({ method, path }) => method === 'POST' && path.startsWith('/services/'))
        .map(({ path, query, body }) => {
          const before = path.endsWith('/create')
            ? {}
            : (routes[`GET /services/${reference}`] as { Spec?: object })?.Spec;
          return { query, changes: differences(before ?? {}, body) };
        });
      assert.deepEqual(sent, golden.sent);
    });
  }
});

describe('service update --log-opt', () => {
  it('changes the options of the current driver', async () => {
    const daemon = await startFakeDaemon(routes);
    const { code, err } = await cli(daemon, ['service', 'update', '-d', '--log-opt', 'a=b', 'n']);
    await daemon.close();
    assert.equal(code, 0, err);
    const [sent] = daemon.requests.filter(({ path }) => path.endsWith('/update'));
    const { TaskTemplate: template } = sent!.body as { TaskTemplate: { LogDriver: unknown } };
    assert.deepEqual(template.LogDriver, { Name: 'local', Options: { o: '1', a: 'b' } });
  });
});

describe(`swarm commands, held against ${recording.replace('.jsonl', '')}`, () => {
  const text = readFileSync(join(folder, recording.replace('.jsonl', '-swarm.json')), 'utf8');
  const changes = JSON.parse(text) as { line: string; code: number; sent?: unknown[]; error?: string }[];
  let daemon: FakeDaemon;
  before(async () => {
    daemon = await startFakeDaemon(swarmRoutes);
  });
  after(() => daemon.close());

  for (const golden of changes) {
    it(`swarm ${golden.line}`, async () => {
      daemon.requests.length = 0;
      const result = await cli(daemon, ['swarm', ...splitWords(golden.line)], { files: rootFiles });
      assert.equal(result.code, golden.code, result.err);
      if (golden.error !== undefined) assertSays(result.err, golden.error);
      else assert.deepEqual(swarmChangesSent(daemon.requests), golden.sent);
    });
  }
});
