import { existsSync, readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { Worker } from 'node:worker_threads';
import { md5Crypt } from './md5-crypt.js';

// Hashes of passwords are slow on purpose, so one other thread computes them. It starts with the first password, when the process may no longer be
// allowed to read its own files: hence from a text that is read now.

const bundled = join(import.meta.dirname, 'bcrypt.cjs');
const bcryptSource = readFileSync(
  existsSync(bundled) ? bundled : createRequire(import.meta.url).resolve('bcryptjs'),
  'utf8',
);

const program = `
  const bcrypt = { exports: {} };
  ((module, exports) => { ${bcryptSource}\n })(bcrypt, bcrypt.exports);
  const md5Crypt = ${md5Crypt};
  const { parentPort } = require('node:worker_threads');
  parentPort.on('message', ([password, setting]) => parentPort.postMessage(
    setting.startsWith('$2') ? bcrypt.exports.hashSync(password, setting.slice(0, 29)) : md5Crypt(require('node:crypto').createHash, password, setting),
  ));
`;

interface Thread {
  worker: Worker;
  /** It answers in order. */
  calls: { resolve(hash: string): void; reject(error: Error): void }[];
}

let current: Thread | undefined;
let failures: string[] = [];

/** Why the last hash could not be computed; empty if it could. */
export const hashingFailures = (): readonly string[] => failures;

function start(): Thread {
  const worker = new Worker(program, { eval: true, execArgv: [], env: {} });
  const calls: Thread['calls'] = [];
  worker.on('message', (hash: string) => {
    calls.shift()?.resolve(hash);
    if (calls.length === 0) worker.unref();
  });
  worker.once('error', (error: Error) => {
    current = undefined;
    for (const { reject } of calls.splice(0)) reject(error);
  });
  return { worker, calls };
}

/** The hash of the password with the kind, cost and salt of `setting`, which is a hash of bcrypt or MD5 crypt. */
export function hashInThread(password: string, setting: string): Promise<string> {
  const hash = new Promise<string>((resolve, reject) => {
    current ??= start();
    current.calls.push({ resolve, reject });
    current.worker.ref();
    current.worker.postMessage([password, setting]);
  });
  hash.then(
    () => (failures = []),
    (error: Error) => (failures = [error.message]),
  );
  return hash;
}
