import { connect } from 'node:net';
import type { Clock } from '../../model/async/clock.js';
import type { ProbeTarget } from './watched-peers.js';

/** Sends one probe, and calls back, though not at once, if it was answered or could not be sent. The returned function ends it. */
export type SendProbe = (target: ProbeTarget, done: (result: 'answered' | 'unsent') => void) => () => void;

const answers = new Set(['ECONNREFUSED', 'ECONNRESET']);
const silences = new Set(['EHOSTUNREACH', 'EHOSTDOWN', 'ENETUNREACH', 'ETIMEDOUT']);

/** Begins a TCP connection. A kernel accepts or refuses it whatever its daemon does, and without the limits that it has for ICMP. */
export const sendTcpProbe: SendProbe = ({ host, port, from }, done) => {
  const socket = connect({ host, port, ...(from !== undefined && { localAddress: from }) }).unref();
  socket.on('connect', () => done('answered'));
  socket.on('error', ({ code = '' }: NodeJS.ErrnoException) => {
    if (!silences.has(code)) done(answers.has(code) ? 'answered' : 'unsent');
  });
  return () => socket.destroy();
};

/** `witnessed`: only the witness answered. `unsent`: this node lacks something, such as its tunnel or a file descriptor. */
export type CheckResult = 'answered' | 'witnessed' | 'silent' | 'unsent';

const attempts = 5;
const attemptInterval_ms = 300;

/**
 * Probes until there is an answer, for 1.5 s at most; the witness too, once the first probe is overdue. The returned function cancels it.
 * Attempts are counted, not timed: however long this process stands still, that costs one of them, and answers are read before the next.
 */
export function checkPeer(
  { probe, witness }: { probe: ProbeTarget; witness: ProbeTarget | undefined },
  { send, clock }: { send: SendProbe; clock: Clock },
  done: (result: CheckResult) => void,
): () => void {
  const open: (() => void)[] = [];
  let isOver = false;
  const cancel = () => {
    isOver = true;
    for (const close of open.splice(0)) close();
  };
  const end = (result: CheckResult) => {
    if (isOver) return;
    cancel();
    done(result);
  };
  const attempt = (count: number) => {
    if (count === attempts) return end('silent');
    open.push(send(probe, end));
    if (count > 0 && witness !== undefined)
      open.push(send(witness, (result) => end(result === 'answered' ? 'witnessed' : result)));
    open.push(clock.after(attemptInterval_ms, () => attempt(count + 1)));
  };
  attempt(0);
  return cancel;
}
