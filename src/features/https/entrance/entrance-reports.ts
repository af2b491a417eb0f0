import type { Logger } from 'winston';
import { type Clock, timestamp } from '../../../model/async/clock.js';
import type { HostEntranceOptions } from '../../../network/http-entrance.js';
import type { LogLines, ProcessStatus } from '../process/control-messages.js';

const droppedInterval_ms = 10_000;

/** Writes the lines of the processes into the daemon's log and the node's archive. */
export class EntranceLog {
  #dropped = 0;

  constructor(
    private readonly log: Logger,
    private readonly clock: Clock,
    private readonly accessLog: HostEntranceOptions['accessLog'],
  ) {}

  write({ access, messages, dropped, destinations }: LogLines): void {
    const { log, clock } = this;
    const { daemonLog, archive } = destinations;
    if (archive) this.accessLog?.add(access);
    if (daemonLog) for (const request of access) log.info('HTTP request', { request });
    for (const reason of messages) log.warn('the process of HTTP routes reports a problem', { reason });
    if (dropped > 0 && this.#dropped === 0) {
      clock.after(droppedInterval_ms, () => {
        if (archive) this.accessLog?.add([JSON.stringify({ time: timestamp(clock), dropped: this.#dropped })]);
        if (daemonLog || !archive)
          log.warn('too many lines about HTTP requests; some were left out', { count: this.#dropped });
        this.#dropped = 0;
      });
    }
    this.#dropped += dropped;
  }
}

/** Why the node does not listen at a port, and what to do. */
export function portProblem({ port, code }: ProcessStatus['failedPorts'][number], address: string): string {
  if (code === 'EADDRINUSE')
    return `another program listens on port ${port}: stop it (\`ss -ltnp sport = ${port}\` shows which), and Shoal binds the port within seconds`;
  if (code === 'EACCES')
    return `the daemon is not permitted to listen on port ${port}: run it as root, with the capability NET_BIND_SERVICE`;
  if (code === 'EADDRNOTAVAIL')
    return `cannot listen on port ${port}: the machine does not have ${address}, the daemon's --publish-addr`;
  return `cannot listen on port ${port}: ${code}`;
}
