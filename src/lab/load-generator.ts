import { Agent, IncomingMessage } from 'node:http';
import { urlToHttpOptions } from 'node:url';
import { parseArgs } from 'node:util';
import { httpGet } from './http.js';

/** The result of a run, printed as one line of JSON on SIGTERM. */
export interface LoadReport {
  requests: number;
  failed: number;
  /** Connections that failed, and whose request went to an alternative URL. */
  failovers?: number;
  /** Failures by message. */
  errors: Record<string, number>;
  /** Responses by first word: the version that answered. */
  answers: Record<string, number>;
  /** Responses by last word: the replica that answered. */
  replicas: Record<string, number>;
}

const clients = 4;
const defaultPause_ms = 10; // moderate load: the CPUs are shared with the engines under test

/**
 * The program: `node load-generator.js [--keep-alive] [--pause=MS] [--host=NAME] URL…` sends GET requests to the URLs in turn from four clients until SIGTERM.
 * Failed requests are counted, not retried. `URL,URL` names alternatives for when a connection fails, as a load balancer has them.
 */
async function main(args: string[]): Promise<void> {
  const options = { 'keep-alive': { type: 'boolean' }, pause: { type: 'string' }, host: { type: 'string' } } as const;
  const { values, positionals: urls } = parseArgs({ args, options, allowPositionals: true });
  const keepAlive = values['keep-alive'] ?? false;
  const pause_ms = Number(values.pause ?? defaultPause_ms);
  const report: LoadReport = { requests: 0, failed: 0, errors: {}, answers: {}, replicas: {} };
  // Kept connections are used in turn. Otherwise some stay idle, and a server that stops may close one just as a request is sent on it.
  const agent = new Agent({ keepAlive, maxSockets: clients, scheduling: 'fifo' });
  const headers = values.host === undefined ? {} : { Host: values.host };
  let going = true;
  process.on('SIGTERM', () => {
    going = false;
  });
  process.stdout.write('ready\n');
  const get = ([url = '', ...alternatives]: string[]): Promise<string> =>
    httpGet({ ...urlToHttpOptions(new URL(url)), headers }, agent).catch((error: Error) => {
      if (alternatives.length === 0 || error.cause instanceof IncomingMessage) throw error;
      report.failovers = (report.failovers ?? 0) + 1;
      return get(alternatives);
    });
  let turn = 0;
  const client = async () => {
    while (going) {
      const url = urls[turn++ % urls.length] as string;
      report.requests += 1;
      try {
        const words = (await get(url.split(','))).trim().split(/\s+/);
        count(report.answers, words[0] ?? '');
        count(report.replicas, words.at(-1) ?? '');
      } catch (error) {
        report.failed += 1;
        count(report.errors, `${url}: ${(error as Error).message}`);
      }
      await new Promise((resolve) => setTimeout(resolve, pause_ms));
    }
  };
  await Promise.all(Array.from({ length: clients }, client));
  agent.destroy();
  console.log(JSON.stringify(report));
}

function count(counts: Record<string, number>, key: string): void {
  counts[key] = (counts[key] ?? 0) + 1;
}

await main(process.argv.slice(2));
