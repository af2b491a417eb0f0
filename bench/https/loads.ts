import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { run } from '../../src/lab/run.js';
import { largeAnswer_bytes, largeHost, type Site, smallAnswer_bytes, smallHost } from './site.js';

export const manyHosts = 1000;

export interface Load {
  /** Whether it goes to the proxy that has `manyHosts`. */
  needsManyHosts: boolean;
  /** Returns the number of answers. Throws when a request failed: a figure with failures in it says nothing. */
  send(site: Site, seconds: number): Promise<number>;
}

const few = (send: Load['send']): Load => ({ needsManyHosts: false, send });
const many = (send: Load['send']): Load => ({ needsManyHosts: true, send });

/** Those that are compared with `plain` stand beside it, so that the machine changes least between them. */
export const loads = {
  many: many((site, seconds) => plain(site, seconds, [smallHost(manyHosts / 2)])),
  plain: few((site, seconds) => plain(site, seconds, [smallHost(0)])),
  spread: many((site, seconds) =>
    plain(
      site,
      seconds,
      Array.from({ length: manyHosts }, (_, at) => smallHost(at)),
    ),
  ),
  tls: few((site, seconds) => kept(site, seconds, smallHost(0), smallAnswer_bytes, ['--h1', '-c32'])),
  h2: few((site, seconds) => kept(site, seconds, smallHost(0), smallAnswer_bytes, ['-c4', '-m8'])),
  handshake: few(handshakes),
  large: few((site, seconds) => kept(site, seconds, largeHost, largeAnswer_bytes, ['--h1', '-c4'])),
};
export type LoadName = keyof typeof loads;

/** Asks for the hosts in turn, which only wrk can. */
async function plain(site: Site, seconds: number, hosts: readonly string[]): Promise<number> {
  const script = join(site.folder, 'hosts.lua');
  writeFileSync(
    script,
    `local hosts, requests, at = {${hosts.map((host) => `"${host}"`).join()}}, {}, 0
function init() for i, host in ipairs(hosts) do requests[i] = wrk.format("GET", "/", {Host = host}) end end
function request() at = at % #requests + 1; return requests[at] end`,
  );
  const printed = await run('wrk', [
    '-t1',
    '-c32',
    `-d${seconds}`,
    '-s',
    script,
    `http://127.0.0.1:${site.plainPort}/`,
  ]);
  return counted(printed, /(\d+) requests in/, !/Socket errors|Non-2xx/.test(printed));
}

async function kept(site: Site, seconds: number, host: string, answer_bytes: number, flags: string[]): Promise<number> {
  const target = [`--connect-to=127.0.0.1:${site.securePort}`, `https://${host}/`];
  const printed = await run('h2load', [...flags, `-D${seconds}`, ...target]);
  const isGood =
    printed.includes(`Application protocol: ${flags.includes('--h1') ? 'http/1.1' : 'h2'}`) &&
    printed.includes(' 0 failed, 0 errored') &&
    printed.includes(' 0 3xx, 0 4xx, 0 5xx');
  const answers = counted(printed, /(\d+) succeeded/, isGood);
  counted(printed, /\((\d+)\) data/, Number(/\((\d+)\) data/.exec(printed)?.[1]) >= answers * answer_bytes);
  return answers;
}

/** ab never resumes a session. */
async function handshakes(site: Site, seconds: number): Promise<number> {
  const target = ['-H', `Host: ${smallHost(0)}`, `https://127.0.0.1:${site.securePort}/`];
  const printed = await run('ab', ['-q', '-c8', `-t${seconds}`, ...target]);
  return counted(
    printed,
    /Complete requests:\s+(\d+)/,
    /Failed requests:\s+0\n/.test(printed) && !/Non-2xx/.test(printed),
  );
}

function counted(printed: string, pattern: RegExp, isGood: boolean): number {
  const count = Number(pattern.exec(printed)?.[1]);
  if (!isGood || !(count > 0)) throw new Error(`requests failed, or none was answered:\n${printed}`);
  return count;
}
