import { isIPv4 } from 'node:net';
import { ShoalError } from '../../model/errors.js';
import { isLoopback } from '../../model/network/ip.js';
import { reason } from '../../model/reasons/reasons.js';
import { isIngressPort, publishedPortKey } from '../../model/service/published-ports.js';
import type { PortConfig, Route, Task } from '../../model/types.js';
import type { BoundPorts, ShadowedPorts } from '../../network/data-plane.js';
import {
  type ForwardedPorts,
  ingressBindings,
  ingressTargets,
  isForwardable,
  isPublic,
  type NodeReachability,
  type PortRange,
  targetOf,
  usesHostNetwork,
} from '../container/ports.js';
import type { Container } from '../engine/container.js';
import { longestGap, PortNumbers } from './port-numbers.js';

export interface NodePortsOptions {
  node: NodeReachability;
  /** See port-numbers.ts. */
  listeningPorts: () => Promise<readonly string[]>;
  /** One of the task's ports is needed by another service: it must call `assign` again. */
  onConflict: (taskID: string) => void;
}

/** Ports by `<protocol>/<port>`, with the addresses at which they are wanted. */
type WantedPorts = ReadonlyMap<string, Pick<PortConfig, 'HostIPs'>>;

interface TaskPorts {
  /** In host mode, or on the host's network. */
  onHost: WantedPorts;
  /** The addresses at which the engine has bound ports for load balancers, by `<protocol>/<port>`. */
  bound: Map<string, string>;
  /** The same for ports in host mode whose numbers the engine has chosen. Clients use them directly, so they cannot move. */
  chosen: [key: string, address: string][];
  /** Until the first `assign`, all that a former daemon has reported. */
  forwarded: ForwardedPorts;
}

const keyOf = (target: string, port: number) => `${target.slice(target.indexOf('/') + 1)}/${port}`;

/**
 * The ports of this node at which load balancers reach its tasks. Nobody has asked for their numbers, so they give way to every port that a service
 * publishes, whichever was there first.
 *
 * The kernel forwards a port that is chosen here. Where the engine must bind one instead, it is offered only ports that are not published. When a
 * service publishes a port that a task has, the task moves to a forwarded one. Where that is not possible, because the node has no tunnel or a bound
 * port is wanted in host mode, the task fails and is replaced.
 */
export class NodePorts {
  private readonly tasks = new Map<string, TaskPorts>();
  /** By task: see `BoundPorts`. */
  readonly #guarded = new Map<string, [key: string, address: string][]>();
  private readonly numbers = new PortNumbers();
  private published: WantedPorts = new Map();
  private shadowed: ShadowedPorts = new Map();
  /** Called when `setRoutes` would return something else. */
  onShadowedChange = () => {};
  /** Called with all ports that the kernel must close to outside clients, when they have changed. */
  onBoundChange: (ports: BoundPorts) => void = () => {};

  constructor(private readonly options: NodePortsOptions) {}

  /** Takes the routes of the cluster, by id. */
  setRoutes(routes: ReadonlyMap<string, Route>): ShadowedPorts {
    this.published = routes;
    this.reportConflicts();
    this.shadowed = this.findShadowed();
    return this.shadowed;
  }

  /** Call for a task that is assigned and has not ended. */
  add(task: Task): void {
    const isOnHost = usesHostNetwork(task);
    const wanted = (task.Spec?.EndpointPorts ?? []).flatMap((port) => {
      if (isOnHost) return { ...port, PublishedPort: port.TargetPort };
      return isIngressPort(port) || port.PublishedPort === 0 ? [] : port;
    });
    const reported = (isOnHost ? [] : (task.Status?.Addresses ?? [])).filter((one) => one.ContainerAddress !== '');
    this.tasks.set(task.ID, {
      onHost: new Map(wanted.map((port) => [publishedPortKey(port), port])),
      bound: new Map(),
      chosen: [],
      forwarded: new Map(reported.map((address) => [targetOf(address), address.Port])),
    });
    // Until its container has been inspected, the engine may have bound any of them.
    const { address, localAddress = address } = this.options.node;
    const open = reported.filter(({ LocalOnly }) => !LocalOnly);
    this.#guard(
      task.ID,
      open.map((one) => [keyOf(targetOf(one), one.Port), localAddress]),
    );
    if (wanted.length > 0) this.reportConflicts();
  }

  /** Call when its container has stopped. */
  release(taskID: string): void {
    const hadBindings = (this.tasks.get(taskID)?.bound.size ?? 0) > 0;
    this.tasks.delete(taskID);
    this.#guard(taskID, []);
    if (hadBindings && this.shadowed.size > 0) this.updateShadowed();
  }

  /** The longest part of the range that no service wants, the task's own included; undefined if there is too little. */
  freeRange(task: Task, protocol: string, within: PortRange): PortRange | undefined {
    const keys = [...this.wantedKeys(), ...(task.Spec?.EndpointPorts ?? []).map(publishedPortKey)];
    const ports = keys.filter((key) => key.startsWith(protocol)).map((key) => Number(key.slice(protocol.length + 1)));
    return longestGap(within, ports);
  }

  /**
   * The ports that the kernel is to forward to the task's running container. Throws `failed-precondition` if the task cannot be reached, or keeps a
   * port from another service.
   */
  async assign(task: Task, container: Container): Promise<ForwardedPorts> {
    const own = this.tasks.get(task.ID);
    if (own === undefined || usesHostNetwork(task)) return new Map();
    if (this.keepUsable(task, container, own).length > 0) {
      const listening = await this.options.listeningPorts();
      this.allocate(task, own, this.keepUsable(task, container, own), listening);
    }
    if ([...own.bound.keys()].some((key) => this.published.has(key))) this.updateShadowed();
    if (own.chosen.length > 0) this.reportConflicts();
    const needsNoBindings = this.tasks.has(task.ID) && isForwardable(task, container, this.options.node);
    this.#guard(task.ID, needsNoBindings ? [...own.bound] : []);
    return own.forwarded;
  }

  #guard(taskID: string, bound: [key: string, address: string][]): void {
    const open = bound.filter(([, address]) => isIPv4(address) && !isLoopback(address));
    if (String(open) === String(this.#guarded.get(taskID) ?? [])) return;
    if (open.length > 0) this.#guarded.set(taskID, open);
    else this.#guarded.delete(taskID);
    this.onBoundChange(new Map([...this.#guarded.values()].flat()));
  }

  /** Takes the engine's bindings, and drops forwarded ports that are wanted by now. Returns the targets that need a port. */
  private keepUsable(task: Task, container: Container, own: TaskPorts): string[] {
    const { node } = this.options;
    const bindings = ingressBindings(task, container, node);
    const canForward = isForwardable(task, container, node);
    own.bound = new Map([...bindings].map(([target, one]) => [keyOf(target, one.hostPort), one.hostAddress]));
    own.chosen = container.bindings
      .map((one): [string, string] => [`${one.protocol}/${one.hostPort}`, one.hostAddress])
      .filter(([key]) => !own.bound.has(key) && !own.onHost.has(key));
    for (const [key, address] of [...own.bound, ...own.chosen]) {
      const canMove = canForward && own.bound.has(key);
      if (this.isWantedOnHost(key, address) || (!canMove && this.isWanted(this.published, key, address)))
        throw new ShoalError('failed-precondition', `task: its node's port ${key} is published by a service`, {
          reason: reason('port-in-use', { port: key.slice(key.indexOf('/') + 1) }),
        });
    }
    if (!canForward && [...own.forwarded.keys()].some((target) => !bindings.has(target)) && !node.acceptsTunnelTraffic)
      throw new ShoalError('failed-precondition', "task: its ports need the kernel's data path, which is now disabled");
    const others = canForward && bindings.size > 0 ? this.forwardedKeys(own) : new Set<string>();
    const wanted = canForward ? new Set([...this.wantedKeys(), ...this.chosenKeys()]) : new Set<string>();
    const forwarded = new Map<string, number>();
    const missing: string[] = [];
    for (const target of canForward ? ingressTargets(task).keys() : []) {
      const [binding, port] = [bindings.get(target), own.forwarded.get(target)];
      const boundKey = binding && keyOf(target, binding.hostPort);
      if (port !== undefined && port !== binding?.hostPort && !wanted.has(keyOf(target, port)))
        forwarded.set(target, port);
      else if (boundKey === undefined || wanted.has(boundKey) || others.has(boundKey)) missing.push(target);
    }
    own.forwarded = forwarded;
    return missing;
  }

  private allocate(task: Task, own: TaskPorts, targets: readonly string[], listening: readonly string[]): void {
    const bound = [...this.tasks.values()].flatMap((one) => [...one.bound.keys()]);
    const taken = new Set([
      ...this.wantedKeys(),
      ...this.chosenKeys(),
      ...this.forwardedKeys(),
      ...bound,
      ...listening,
    ]);
    const forwarded = new Map(own.forwarded);
    const all = ingressTargets(task);
    const kindOf = (target: string) =>
      `${target.split('/')[1]} ${isPublic(all.get(target)!, this.options.node) ? 'public' : 'local'}`;
    for (const [kind, needy] of Map.groupBy(targets, kindOf)) {
      const [protocol, scope] = kind.split(' ');
      const ports = this.numbers.take((port) => !taken.has(`${protocol}/${port}`), needy.length, scope === 'local');
      if (ports === undefined) {
        const text = `task: its node has fewer than ${needy.length} free ${protocol} ports, one for each target port`;
        throw new ShoalError('failed-precondition', text);
      }
      for (const [at, target] of needy.entries()) forwarded.set(target, ports[at]!);
      for (const port of ports) taken.add(`${protocol}/${port}`);
    }
    own.forwarded = forwarded;
  }

  private reportConflicts(): void {
    const onHost = new Set([...this.tasks.values()].flatMap((one) => [...one.onHost.keys()]));
    const allChosen = new Set(this.chosenKeys());
    const isWanted = (key: string) => this.published.has(key) || onHost.has(key) || allChosen.has(key);
    for (const [taskID, { bound, chosen, forwarded }] of this.tasks) {
      const isInTheWay =
        [...bound, ...chosen].some(
          ([key, address]) =>
            (onHost.has(key) && this.isWantedOnHost(key, address)) ||
            (!this.shadowed.has(key) && this.isWanted(this.published, key, address)),
        ) || [...forwarded].some(([target, port]) => isWanted(keyOf(target, port)));
      if (isInTheWay) this.options.onConflict(taskID);
    }
  }

  private findShadowed(): ShadowedPorts {
    if (!this.options.node.acceptsTunnelTraffic) return new Map();
    const bound = [...this.tasks.values()].flatMap((one) => [...one.bound]);
    return new Map(bound.filter(([key, address]) => this.isWanted(this.published, key, address)));
  }

  private updateShadowed(): void {
    const [before, after] = [this.shadowed, this.findShadowed()];
    this.shadowed = after;
    if (String([...before]) !== String([...after])) this.onShadowedChange();
  }

  private isWantedOnHost(key: string, address: string): boolean {
    for (const { onHost } of this.tasks.values()) if (this.isWanted(onHost, key, address)) return true;
    return false;
  }

  private isWanted(ports: WantedPorts, key: string, address: string): boolean {
    const named = ports.get(key)?.HostIPs;
    if (named === undefined) return false;
    const addresses = named.length > 0 ? named : [this.options.node.publishAddress || '0.0.0.0'];
    return address === '0.0.0.0' || addresses.includes(address) || addresses.includes('0.0.0.0');
  }

  private wantedKeys(): string[] {
    return [...this.published.keys(), ...[...this.tasks.values()].flatMap(({ onHost }) => [...onHost.keys()])];
  }

  private chosenKeys(): string[] {
    return [...this.tasks.values()].flatMap(({ chosen }) => chosen.map(([key]) => key));
  }

  private forwardedKeys(except?: TaskPorts): Set<string> {
    const others = [...this.tasks.values()].filter((one) => one !== except);
    return new Set(others.flatMap(({ forwarded }) => [...forwarded].map(([target, port]) => keyOf(target, port))));
  }
}
