import { spawn } from 'node:child_process';
import { once } from 'node:events';

/** Starts this bench again in a new network namespace with only loopback, and measures there. `setUp`: shell commands that run there first. Needs root. */
export async function inNetworkNamespace(measure: () => Promise<void>, setUp = ':'): Promise<void> {
  if (process.env.SHOAL_BENCH_INSIDE !== undefined) return measure();
  const env = { ...process.env, SHOAL_BENCH_INSIDE: '1' };
  const script = `ip link set lo up; ${setUp}; exec "$@"`;
  const child = spawn('unshare', ['--net', 'sh', '-ec', script, 'sh', ...process.argv], { stdio: 'inherit', env });
  for (const signal of ['SIGTERM', 'SIGINT'] as const) process.once(signal, () => child.kill(signal));
  const [code] = (await once(child, 'exit')) as [number | null];
  process.exitCode = code ?? 1;
}
