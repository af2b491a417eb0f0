import { clusterAllowsProxy, selectProxy } from '../model/network/proxy-settings.js';
import type { View } from '../store/view.js';

/** The proxy for a request of this daemon. Without a cluster in `view`, it is creating one. */
export function daemonProxyFor(target: URL, view: View | undefined, environment = process.env): URL | undefined {
  const isAllowed = !view?.cluster() || clusterAllowsProxy(target, view.list('Node'));
  return isAllowed ? selectProxy(target, environment) : undefined;
}
