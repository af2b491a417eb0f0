import { join } from 'node:path';
import type { Lab } from '../../src/lab/lab.js';
import type { LoadReport } from '../../src/lab/load-generator.js';
import { packageRoot } from '../../src/model/package-root.js';
import { startClient } from './lab.js';

/** Starts the load generator on the external client, and waits until it sends requests: a change that follows could otherwise be over before that. */
export async function startLoad(lab: Lab, ...args: string[]): Promise<{ stop(): Promise<LoadReport> }> {
  const client = startClient(lab, [process.execPath, join(packageRoot(), 'dist/src/lab/load-generator.js'), ...args]);
  await client.started;
  return {
    async stop() {
      const output = await client.stop();
      const report = output.split('\n')[1];
      if (!report?.startsWith('{')) throw new Error(`the load generator printed no report:\n${output}`);
      return JSON.parse(report);
    },
  };
}
