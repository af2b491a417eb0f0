import type { ChildProcessWithoutNullStreams } from 'node:child_process';
import { eventually } from './eventually.js';

/** Follows a process of `shoal port-forward`, and resolves once it forwards `count` ports. */
export async function watchForward(child: ChildProcessWithoutNullStreams, count = 1) {
  let output = '';
  for (const stream of [child.stdout, child.stderr]) {
    stream.on('data', (chunk) => {
      output += chunk;
    });
  }
  const exited = new Promise<number | null>((resolve) => child.once('close', resolve));
  const ports = () => [...output.matchAll(/^Forwarding 127\.0\.0\.1:(\d+)/gm)].map(([, port]) => Number(port));
  await eventually(() => ports().length >= count || child.exitCode !== null);
  if (child.exitCode !== null) throw new Error(output);
  return { child, exited, port: ports()[0]!, ports, output: () => output };
}
