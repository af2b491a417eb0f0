import type { HttpRoute, HttpSettings, ServedCertificate } from '../../../model/types.js';
import type { ProxyBackend, ProxyConfiguration } from '../proxy/configuration.js';

type EncodedSettings = Omit<HttpSettings, 'TicketKey' | 'ForwardingKey'> & { TicketKey: string; ForwardingKey: string };

interface ItemChanges<T> {
  changed: T[];
  removed: string[];
}

/** The difference between two configurations, as JSON can carry it. Parts that are the same are left out. */
export interface ConfigurationChange {
  /** It replaces all that the process knows. */
  isFull: boolean;
  settings?: EncodedSettings | undefined;
  routes?: ItemChanges<HttpRoute> | undefined;
  backends?: ItemChanges<ProxyBackend> | undefined;
  certificates?: ItemChanges<ServedCertificate> | undefined;
}

/** Compares by identity. Undefined if nothing has changed. */
export function configurationChange(
  before: ProxyConfiguration | undefined,
  after: ProxyConfiguration,
): ConfigurationChange | undefined {
  const parts = {
    settings: before?.settings === after.settings ? undefined : encodeSettings(after.settings),
    routes: itemChanges(before?.routes, after.routes),
    backends: itemChanges(before?.backends, after.backends),
    certificates: itemChanges(before?.certificates, after.certificates),
  };
  if (Object.values(parts).every((part) => part === undefined)) return undefined;
  return { isFull: before === undefined, ...parts };
}

/** What has not changed is the same object as before, also after a full change: the proxy keeps its work on those. */
export function changedConfiguration(
  before: ProxyConfiguration | undefined,
  { isFull, settings, routes, backends, certificates }: ConfigurationChange,
): ProxyConfiguration {
  return {
    settings: settings === undefined ? before!.settings : decodeSettings(settings),
    routes: changedItems(before?.routes, routes, isFull),
    backends: changedItems(before?.backends, backends, isFull),
    certificates: changedItems(before?.certificates, certificates, isFull),
  };
}

function itemChanges<T>(
  before: ReadonlyMap<string, T> = new Map(),
  after: ReadonlyMap<string, T>,
): ItemChanges<T> | undefined {
  if (before === after) return undefined;
  const changed = [...after].filter(([id, item]) => before.get(id) !== item).map(([, item]) => item);
  const removed = [...before.keys()].filter((id) => !after.has(id));
  return changed.length + removed.length === 0 ? undefined : { changed, removed };
}

function changedItems<T extends { ID: string }>(
  before: ReadonlyMap<string, T> = new Map(),
  changes: ItemChanges<T> | undefined,
  isFull: boolean,
): ReadonlyMap<string, T> {
  if (changes === undefined) return isFull ? new Map() : before;
  const items = new Map(isFull ? [] : before);
  for (const id of changes.removed) items.delete(id);
  for (const item of changes.changed) {
    const former = before.get(item.ID);
    items.set(item.ID, isFull && JSON.stringify(former) === JSON.stringify(item) ? former! : item);
  }
  return items;
}

function encodeSettings({ TicketKey, ForwardingKey, ...rest }: HttpSettings): EncodedSettings {
  const encode = (key: Uint8Array) => Buffer.from(key).toString('base64');
  return { ...rest, TicketKey: encode(TicketKey), ForwardingKey: encode(ForwardingKey) };
}

function decodeSettings({ TicketKey, ForwardingKey, ...rest }: EncodedSettings): HttpSettings {
  return { ...rest, TicketKey: Buffer.from(TicketKey, 'base64'), ForwardingKey: Buffer.from(ForwardingKey, 'base64') };
}
