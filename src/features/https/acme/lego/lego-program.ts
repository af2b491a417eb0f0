// acme-lego: runs lego for one job, as the first process of its container. The job comes by standard input, so the engine stores no credentials.
// It ends when that input does, and so with the daemon, and the kernel then ends lego.

import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { createInterface } from 'node:readline';
import { promisify } from 'node:util';
import { messageOf } from '../../../../model/errors.js';
import type { LegoJob, LegoResult } from './job.js';

const lines_max = 30;
const line_max = 8_192;

async function runLego({ calls, variables, files, delay_ms }: LegoJob): Promise<LegoResult> {
  for (const [path, content] of Object.entries(files)) {
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, content, { encoding: 'base64', mode: 0o700 }); // the provider "exec" runs one
  }
  // The official image has it at /lego.
  const env = { ...process.env, HOME: process.cwd(), ...variables, PATH: `${process.env.PATH}:/` };
  const major = await findMajorVersion(env);
  if (calls[major] === undefined) throw new Error(`unsupported major version of lego: ${major}`);
  const lines: string[] = [];
  let status = 0;
  for (const args of calls[major]) if (status === 0) status = await call(args, env, delay_ms, lines);
  const [chain] = (status === 0 ? readdirSync('certificates') : [])
    .filter((name) => name.endsWith('.crt'))
    .sort((a, b) => a.length - b.length); // the other is NAME.issuer.crt
  return { chainPEM: chain ? readFileSync(`certificates/${chain}`, 'utf8') : '', output: lines.join('\n') };
}

async function findMajorVersion(env: NodeJS.ProcessEnv): Promise<number> {
  const outputOf = async (flag: string) => (await promisify(execFile)('lego', [flag], { env })).stdout;
  const stated = /version v?(\d+)\./.exec(await outputOf('--version'))?.[1];
  if (stated !== undefined) return Number(stated);
  // Builds from source, such as Debian's, have the version "dev".
  return /^\s+migrate\s/m.test(await outputOf('--help')) ? 5 : 4;
}

/** Resolves with the exit status, and leaves the end of the output in `lines`. */
async function call(args: string[], env: NodeJS.ProcessEnv, delay_ms: number, lines: string[]): Promise<number> {
  const lego = spawn('lego', args, { env });
  lego.stdin.on('error', () => {}).end(args[0] === 'migrate' ? 'Y\n' : '');
  let mustWait = delay_ms > 0;
  const read = (line: string) => {
    // Only whole lines: a part of a credential would not be redacted.
    if (line.length <= line_max && lines.push(line) > lines_max) lines.shift();
    // Traefik waits and then checks; lego's flags offer only one or the other. After this line lego sleeps for a polling interval anyway.
    if (!mustWait || !/acme: Checking DNS record propagation|dns01: waiting for record propagation/.test(line)) return;
    mustWait = false;
    lego.kill('SIGSTOP');
    setTimeout(() => lego.kill('SIGCONT'), delay_ms);
  };
  for (const input of [lego.stdout, lego.stderr]) createInterface({ input }).on('line', read);
  const [status] = await once(lego, 'close');
  return status ?? 1;
}

process.on('SIGTERM', () => process.exit(1));
createInterface({ input: process.stdin })
  .on('close', () => process.exit(1))
  .once('line', async (line) => {
    const result = await Promise.resolve(line)
      .then((text) => runLego(JSON.parse(text)))
      .catch((error): LegoResult => ({ chainPEM: '', output: messageOf(error) }));
    process.stdout.write(`${JSON.stringify(result)}\n`, () => process.exit());
  });
