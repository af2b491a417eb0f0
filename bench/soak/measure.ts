import type { Host } from '../../src/lab/hosts/host.js';
import { findDaemonCgroupScript } from '../../src/lab/hosts/memory-limit.js';
import type { HostLayout } from '../../src/lab/layout.js';
import { quoteShellWord } from '../../src/model/shell-words.js';
import { outputOf } from './cluster.js';
import { quantities } from './quantities.js';

/** Reads every quantity on a host. One that cannot be read is left out, for the verdict to report. */
export async function measure(host: Host, layout: HostLayout): Promise<Record<string, number>> {
  const paths = {
    state: layout.stateDirectory,
    data: layout.dataDirectory,
    log: layout.daemonLog,
    socket: layout.apiSocket,
    DOCKER_HOST: `unix://${layout.engineSocket}`,
  };
  const script = [
    findDaemonCgroupScript(layout),
    ...Object.entries(paths).map(([name, path]) => `export ${name}=${quoteShellWord(path)}`),
    'daemon=/proc/$(cat /run/shoal.pid); keeper=/proc/$(cat /run/shoal-keeper.pid)',
    'count() { lines=$("$@") && printf %s "$lines" | grep -c ""; }',
    `sum() { key=$1; shift; cat "$@" 2>/dev/null | awk -v key="^$key$" '$1 ~ key { sum += $2 } END { print sum }'; }`,
    'size() { du -skx "$@" | cut -f 1; }',
    `files() { { echo KiB 0; find "$state" -path "$1" -printf 'KiB %k\\n'; } | sum KiB; }`,
    'metric() { all=$(curl -sf --unix-socket "$socket" http://localhost/shoal/metrics) && echo $(($(echo "$all" | sum "$1") + 0)); }',
    ...Object.values(quantities).map(({ command }) => `echo "=$(${command})"`),
  ];
  const lines = (await outputOf(host, 'sh', '-c', script.join('\n'))).split('\n');
  const entries = Object.keys(quantities).flatMap((name, at) =>
    /^=\d+$/.test(lines[at] ?? '') ? [[name, Number(lines[at]!.slice(1))] as const] : [],
  );
  return Object.fromEntries(entries);
}
