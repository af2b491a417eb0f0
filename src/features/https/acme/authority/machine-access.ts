import { spawn } from 'node:child_process';
import type { Logger } from 'winston';
import { maskOutput, OutputTail, secretsInEnvironment } from '../../../../model/access/mask-output.js';
import { ShoalError } from '../../../../model/errors.js';
import type { WebAnswer } from '../../../../model/web-request.js';
import { askWeb } from '../../../../security/ask-web.js';
import { orderWithLego, type StartLego } from '../lego/run-lego.js';
import { letsEncrypt } from '../settings.js';
import type { AcmeAccess, AcmeRequest } from './access.js';
import { checkPublicName } from './name-check.js';

const request_ms_max = 30_000;
const answer_bytes_max = 256 * 1024;
/** The command waits until the name servers have the record. */
const command_ms_max = 10 * 60_000;
const loggedOutput_max = 1_000;

export interface MachineAccessOptions {
  /** The value of SHOAL_ACME_DIRECTORY. */
  directory: string | undefined;
  /** '': none. */
  dnsCommand: string;
  startLego: StartLego;
  log: Logger;
}

/** Throws `invalid-argument` for a `directory` that is neither `off` nor an https:// URL. */
export function machineAcmeAccess({ directory, dnsCommand, startLego, log }: MachineAccessOptions): AcmeAccess {
  if (directory && directory !== 'off' && !(directory.startsWith('https://') && URL.canParse(directory))) {
    const given = JSON.stringify(directory);
    throw new ShoalError('invalid-argument', `SHOAL_ACME_DIRECTORY: ${given} is neither "off" nor an https:// URL`);
  }
  const warn = (name: string, reason: string) => void log.warn('a step of an order failed', { name, reason });
  return {
    defaultDirectory: directory === 'off' ? undefined : directory || letsEncrypt,
    request: askAuthority,
    checkPublicName,
    changeDNS:
      dnsCommand === ''
        ? undefined
        : (action, { Name, Value }) => runCommand(dnsCommand, [action, Name, Value], (output) => warn(Name, output)),
    runLego: (order, signal) => orderWithLego(startLego, order, signal, (output) => warn(order.name, output)),
    warn,
  };
}

function askAuthority(request: AcmeRequest): Promise<WebAnswer> {
  const headers = { ...(request.body !== undefined && { 'content-type': 'application/jose+json' }) };
  return askWeb({ ...request, headers, timeout_ms: request_ms_max, answer_bytes_max });
}

/** What the command prints may hold the credentials of the DNS provider, so it is logged, and not part of the error. */
function runCommand(command: string, args: readonly string[], logOutput: (output: string) => void): Promise<void> {
  return new Promise((resolve, reject) => {
    const child = spawn(command, args, { stdio: ['ignore', 'ignore', 'pipe'] });
    const timer = setTimeout(() => child.kill('SIGKILL'), command_ms_max).unref();
    const tail = new OutputTail();
    child.stderr.on('data', (chunk: Buffer) => tail.add(chunk));
    const fail = (what: string) => {
      clearTimeout(timer);
      const output = maskOutput(tail.unmasked, secretsInEnvironment(process.env)).slice(-loggedOutput_max);
      logOutput(`--acme-dns-command ${args[0]} ${what}: ${output.trim()}`);
      reject(new ShoalError('unavailable', `the leader's --acme-dns-command ${what}; its log has the output`));
    };
    child.on('error', (error: NodeJS.ErrnoException) => fail(`cannot be started (${error.code})`));
    // Not `close`: a process that the command leaves behind may keep the pipe.
    child.on('exit', (code, signal) => {
      if (code === 0) {
        clearTimeout(timer);
        resolve();
      } else if (child.killed) fail(`did not exit within ${command_ms_max / 60_000} minutes`);
      else setImmediate(() => fail(`exited with ${signal ?? `status ${code}`}`));
    });
  });
}
