import type { Logger } from 'winston';
import type { Clock } from '../../model/async/clock.js';
import type { Route } from '../../model/types.js';
import type { DescriptorBudget } from './connection-limit.js';
import type { PublishedRoute } from './published-route.js';
import type { EndpointAddress } from './validated-route.js';

/** Minimum interval between equal warnings. */
const interval_ms = 10_000;

/** What the user-space data plane logs. A range of ports gets one line where another port gets one of its own. */
export class PortLog {
  private readonly loggedAt_ms = new Map<string, number>();
  /** Ports of ranges that were bound since the last line, by service name. */
  private readonly bound = new Map<string, number>();

  constructor(
    private readonly log: Logger,
    private readonly clock: Clock,
  ) {}

  listening({ route: { ID: route, ServiceName: service }, isOfRange }: PublishedRoute, address: string): void {
    if (isOfRange) this.bound.set(service, (this.bound.get(service) ?? 0) + 1);
    else this.log.info('published', { route, service, ...(address !== '' && { address }) });
  }

  flushRanges(): void {
    for (const [service, ports] of this.bound) this.log.info('published', { service, ports });
    this.bound.clear();
  }

  failed({ route: { ID: route, ServiceID }, isOfRange }: PublishedRoute, address: string, reason: string): void {
    const fields = { route, ...(address !== '' && { address }), reason };
    this.warn(`bind ${isOfRange ? ServiceID : route} ${address}`, 'cannot bind published port', fields);
  }

  leftToKernel(
    { route: { ID: from, ServiceID, ServiceName: service } }: PublishedRoute,
    budget: DescriptorBudget,
  ): void {
    const message = 'too few open files for a range of ports; its rest is not published for IPv6 and 127.0.0.1';
    this.warn(`range ${ServiceID}`, message, { service, from, limit: budget.descriptors });
  }

  unreachable({ taskID, host, port }: EndpointAddress, code: string): void {
    this.warn(`unreachable ${taskID}`, 'endpoint unreachable; trying the next one', {
      taskID,
      host: host(),
      port,
      code,
    });
  }

  limitReached(what: string, { connections, flows }: DescriptorBudget): void {
    const limits = { connections: connections.limit, flows: flows.limit };
    this.warn(`exhausted ${what}`, `limit of open ${what} reached; new ones are refused`, { limits });
  }

  invalidEndpoints({ ID: route, ServiceID, ServiceName: service }: Route, dropped: number): void {
    this.warn(`dropped ${ServiceID}`, 'route has invalid endpoints, which are skipped', { route, service, dropped });
  }

  private warn(about: string, message: string, fields: object): void {
    const now = this.clock.monotonic();
    const last = this.loggedAt_ms.get(about);
    if (last !== undefined && now - last < interval_ms) return;
    if (this.loggedAt_ms.size >= 1000) this.loggedAt_ms.clear();
    this.loggedAt_ms.set(about, now);
    this.log.warn(message, fields);
  }
}
