import type { Lab } from '../../../src/lab/lab.js';
import { tryRun } from '../../../src/lab/run.js';
import type { GitRunStatus, GitStatus } from '../../../src/model/types.js';
import { eventually } from '../eventually.js';
import { api } from '../lab.js';
import type { TreeChanges } from './work-tree.js';

/** A built site with a mounted file, and a database with `./data`. The site's `/cart` has the content of `web/release`. */
export function shopFiles(stack: string, more = ''): TreeChanges {
  const compose = `services:
  web:
    build: web
    image: team/${stack}
    volumes: ['./banner.txt:/www/banner:ro']
    deploy: {labels: {shoal.http.host: ${stack}.test, shoal.http.port: '80'}}
    ${more}
  db:
    image: shoal/web:1
    volumes: ['./data:/data']
`;
  return { 'compose.yaml': compose, '.gitignore': 'data\n', 'banner.txt': 'Welcome', ...shopRelease('1') };
}

export const shopRelease = (name: string, step = ''): TreeChanges => ({
  'web/Dockerfile': `FROM shoal/web:1\nCOPY release /www/cart\n${step}\n`,
  'web/release': name,
});

export const requestForPage = (stack: string, path: string, { address }: { address: string }): string[] =>
  `curl -sk --noproxy * --max-time 10 --connect-to ::${address}: https://${stack}.test/${path}`.split(' ');

export async function pageOf(lab: Lab, stack: string, path = 'cart', host = lab.hosts[0]!): Promise<string> {
  const [program = '', ...args] = [...lab.clientPrefix(), ...requestForPage(stack, path, host)];
  return (await tryRun(program, args)).stdout;
}

/** Resolves with the run of the commit once it has an outcome. */
export async function outcomeOf(host: { apiSocket: string }, stack: string, commit: string): Promise<GitRunStatus> {
  let run: GitRunStatus | undefined;
  await eventually(async () => {
    const { body } = await api<GitStatus>(host, 'GET', `/shoal/stacks/${stack}/git`);
    run = body.Runs.findLast(({ Commit }) => Commit === commit);
    return run && !['queued', 'running', 'retrying', 'deploying'].includes(run.State)
      ? undefined
      : JSON.stringify(body);
  });
  return run!;
}
