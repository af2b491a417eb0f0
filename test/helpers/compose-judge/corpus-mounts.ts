import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { cpSync, existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import type { Host } from '../../../src/lab/hosts/host.js';
import { run, tryRun } from '../../../src/lab/run.js';
import { isPathWithin, isSystemPath } from '../../../src/model/volume/directories.js';
import { eventually } from '../eventually.js';
import { api, docker, shoal } from '../lab.js';
import { projectsIn } from './corpus.js';

interface Bind {
  service: string;
  /** On the client, or on the nodes. */
  source: string;
  target: string;
  read_only?: boolean;
}
interface Listed {
  Id: string;
  Labels: Record<string, string>;
}

/**
 * Deploys the bind mounts of each project, as Docker Compose reads them, with a stand-in image and from a git checkout that no node sees.
 * Returns a line for each project that has any: `right`, `refused` or `wrong`, its path, and why.
 */
export async function deployCorpusMounts(hosts: readonly Host[], compose: string, corpus: string): Promise<string[]> {
  const root = mkdtempSync('/srv/shoal-corpus-');
  const verdicts: string[] = [];
  try {
    cpSync(corpus, root, { recursive: true });
    await run('sh', ['-c', 'cd "$0" && git init -q && git add -Af', root]);
    const queue = projectsIn(root).entries();
    const work = async () => {
      for (const [at, { path, directory, composeFiles }] of queue) {
        const stack = `p${at}`;
        const binds = await bindsOf(compose, composeFiles, directory, root, stack);
        if (binds.length === 0) continue;
        const [verdict, why] = await judgeMounts(hosts, stack, directory, binds, root).catch(({ message }) => [
          'wrong',
          message,
        ]);
        verdicts.push(`${verdict} ${relative(root, path)} ${why}`);
        console.log(verdicts.at(-1));
        await docker(hosts[0]!, 'cluster', 'stack', 'rm', stack);
      }
    };
    await Promise.all([work(), work(), work()]);
    return verdicts;
  } finally {
    rmSync(root, { recursive: true });
  }
}

/** Absolute sources move below /opt, which each host has to itself; targets move below /m, where they hide no program. */
async function bindsOf(compose: string, files: string[], cwd: string, root: string, stack: string): Promise<Bind[]> {
  const args = [...files.flatMap((file) => ['-f', file]), '-p', stack, 'config', '--format', 'json'];
  const { code, stdout } = await tryRun(compose, args, { cwd, env: { PWD: cwd } });
  const services = code === 0 ? (JSON.parse(stdout).services ?? {}) : {};
  return Object.entries<{ volumes?: (Bind & { type: string })[] }>(services).flatMap(([service, { volumes = [] }]) =>
    volumes
      .filter(({ type, source }) => type === 'bind' && source !== '/' && !isSystemPath(source))
      .map(({ source, target, read_only = false }) => ({
        service: service.replaceAll('.', '-'),
        source: isPathWithin(source, root) ? source : `/opt/${stack}${source}`,
        target: join('/m', target),
        read_only,
      })),
  );
}

async function judgeMounts(hosts: readonly Host[], stack: string, directory: string, binds: Bind[], root: string) {
  const names = [...new Set(binds.map(({ service }) => service))];
  const written = ({ source, target, read_only }: Bind) =>
    `${isPathWithin(source, root) ? `./${relative(directory, source)}` : source}:${target}${read_only ? ':ro' : ''}`;
  const serviceOf = (name: string) => ({
    image: 'shoal/web:1',
    command: 'sleep 3600',
    init: true,
    network_mode: 'host',
    deploy: { restart_policy: { delay: '0s' } },
    volumes: binds.filter(({ service }) => service === name).map(written),
  });
  const file = join(directory, `${stack}.stand-in`);
  writeFileSync(file, JSON.stringify({ services: Object.fromEntries(names.map((one) => [one, serviceOf(one)])) }));
  const { code, stderr } = await shoal(hosts[0]!, 'stack', 'deploy', '-d', '--resolve-image=never', '-c', file, stack);
  if (code !== 0) return ['refused', stderr.trim()];

  const data = binds.filter(({ source, read_only }) => !read_only && !isFile(source));
  const first = await containersOf(hosts, stack, names.length, []);
  for (const { host, id, service } of first) {
    const marks = data.flatMap((one, at) => (one.service === service ? `${one.target}/mark-${at}` : []));
    if (marks.length > 0) assert.equal((await docker(host, 'engine', 'exec', id, 'touch', ...marks)).stderr, '');
    await docker(host, 'engine', 'kill', id);
  }
  const marks = data.map(({ source }, at) => join(source, `mark-${at}`));
  for (const { host, id, service } of await containersOf(hosts, stack, names.length, first)) {
    const own = binds.filter((one) => one.service === service);
    const expected = own.flatMap(({ source, target }) => {
      const inner = own.filter((one) => one.target !== target && isPathWithin(one.target, target));
      return [...filesIn(source), ...marks.filter((mark) => isPathWithin(mark, source))]
        .map((path) => ({
          path: join(target, relative(source, path)),
          content: isFile(path) ? readFileSync(path) : '',
        }))
        .filter(({ path }) => !inner.some((one) => isPathWithin(path, one.target)));
    });
    if (expected.length === 0) continue;
    const found = await docker(host, 'engine', 'exec', id, 'busybox', 'md5sum', ...expected.map(({ path }) => path));
    const lines = expected.map(({ path, content }) => `${createHash('md5').update(content).digest('hex')}  ${path}\n`);
    assert.equal(found.stderr + found.stdout, lines.join(''));
  }
  return ['right', ''];
}

const isFile = (path: string) => statSync(path, { throwIfNoEntry: false })?.isFile();

/** Without the placeholders of empty directories, which need not arrive. */
function filesIn(source: string): string[] {
  if (isFile(source)) return [source];
  const names = existsSync(source) ? readdirSync(source, { recursive: true, encoding: 'utf8' }) : [];
  return names.map((name) => join(source, name)).filter((one) => isFile(one) && !/\/\.git|\.stand-in$/.test(one));
}

async function containersOf(hosts: readonly Host[], stack: string, count: number, killed: { id: string }[]) {
  const filters = encodeURIComponent(JSON.stringify({ label: [`com.docker.stack.namespace=${stack}`] }));
  const listOn = async (host: Host) =>
    (await api<Listed[]>({ apiSocket: host.engineSocket }, 'GET', `/containers/json?filters=${filters}`)).body
      .filter(({ Id }) => !killed.some(({ id }) => id === Id))
      .map(({ Id, Labels }) => ({
        host,
        id: Id,
        service: Labels['com.docker.swarm.service.name']!.slice(stack.length + 1),
      }));
  const list = async () => (await Promise.all(hosts.map(listOn))).flat();
  await eventually(async () => (await list()).length === count, 'all tasks run', 90_000).catch(async () =>
    assert.fail((await shoal(hosts[0]!, 'stack', 'ps', '--no-trunc', '--format={{.Name}} {{.Error}}', stack)).stdout),
  );
  return list();
}
