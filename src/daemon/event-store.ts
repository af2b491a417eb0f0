import { isIP } from 'node:net';
import type { Logger } from 'winston';
import type { EventStore } from '../manager/event-store/event-store.js';

const isLoopback = (host: string) => host === 'localhost' || (isIP(host) !== 0 && /^(127\.|::1$)/.test(host));

/**
 * Where the cluster's events are copied to: nowhere, or the Redis at `url` (redis://, rediss://). Warns of one on another machine that is
 * asked without TLS: everything else between nodes is encrypted.
 */
export async function eventStoreFactory(
  url: string,
  clusterID: () => string,
  log: Logger,
): Promise<() => EventStore | undefined> {
  if (url === '') return () => undefined;
  const { protocol, hostname } = new URL(url);
  const host = hostname.replace(/^\[|\]$/g, '');
  if (protocol !== 'rediss:' && !isLoopback(host)) {
    log.warn('CLUSTER EVENTS AND THE REDIS PASSWORD ARE SENT UNENCRYPTED; use rediss:// for TLS', {
      host,
    });
  }
  const { RedisEventStore } = await import('../manager/event-store/redis-event-store.js');
  return () => new RedisEventStore(url, clusterID(), log.child({ part: 'history' }));
}
