import {
  currentTunnelSubnet,
  lastResortSubnet,
  requestedTunnelSubnet,
  tunnelSubnetCandidates,
} from '../../model/network/tunnel-subnet.js';
import type { Cluster, Node } from '../../model/types.js';
import type { Change, View } from '../../store/view.js';
import { tunnelCollision } from '../ipam/tunnel-collisions.js';
import { updateIfUnchanged } from '../replicated-store/optimistic-updates.js';
import type { Controller, ControllerPlan, OperatorNote } from './controller.js';

/** Moves the tunnels between nodes to another subnet when something else uses the current one, or an operator asks for another. */
export const tunnelSubnetController: Controller = {
  name: 'tunnel-subnet',
  concerns,
  plan(view, now): ControllerPlan {
    const { change, wakeAt, notes } = planTunnelSubnet(view, now);
    const cluster = view.cluster();
    if (change === undefined || cluster === undefined) return { transactions: [], wakeAt, notes };
    const Operations = [updateIfUnchanged('Cluster', { ...cluster, ...change })];
    const { TunnelSubnet: subnet } = change;
    return {
      transactions: [{ Origin: 'networks', Time: new Date(now).toISOString(), Operations }],
      notes,
      ...(subnet !== cluster.TunnelSubnet && { outcome: { message: 'tunnel subnet changed', details: { subnet } } }),
    };
  },
};

/** Most changes of nodes are of their status alone. */
function concerns({ kind, before, after }: Change): boolean {
  if (kind !== 'Node') return kind === 'Cluster' || kind === 'Network';
  const [was, is] = [before, after] as (Node | undefined)[];
  return was?.Description !== is?.Description || was?.Status?.State !== is?.Status?.State;
}

/** How long a previous subnet must be unused before it is removed: nodes count connections every few seconds. */
export const formerSubnetIdle_ms = 15_000;

export interface TunnelSubnetPlan {
  /** Changes to the cluster object. */
  change?: Pick<Cluster, 'TunnelSubnet' | 'TunnelMigration'>;
  /** When to plan again even if nothing changes, in milliseconds since 1970. */
  wakeAt?: number;
  /** For the operator: what happens, or what prevents it. */
  notes: readonly OperatorNote[];
}

/**
 * Moves the cluster's tunnels to another subnet when something else uses the current one, or the operator requests another. In steps, so
 * that no connection breaks: every node knows the next subnet before any sends from it, and the previous one until no connection has an
 * address in it. Pure.
 */
export function planTunnelSubnet(view: View, now: number): TunnelSubnetPlan {
  const cluster = view.cluster();
  if (cluster === undefined) return { notes: [] };
  const current = currentTunnelSubnet(cluster);
  const { Next = '', Previous = [], Since = '' } = cluster.TunnelMigration ?? {};
  const nodes = [...view.list('Node')].filter(isUpAndDescribed);
  const target = chooseSubnet(view, cluster, current);
  const notes: OperatorNote[] = target.warning === undefined ? [] : [{ level: 'warn', message: target.warning }];
  const change = (TunnelSubnet: string, move: { Next?: string; Previous?: readonly string[]; Since?: string }) => {
    const TunnelMigration = { Next: '', Since: '', ...move, Previous: [...(move.Previous ?? [])] };
    const isOver = TunnelMigration.Next === '' && TunnelMigration.Previous.length === 0;
    return { TunnelSubnet, TunnelMigration: isOver ? null : TunnelMigration };
  };

  if (target.subnet !== current) {
    notes.push({
      level: 'info',
      message: `the tunnel subnet moves from ${current} to ${target.subnet}: ${target.reason}`,
    });
    if (Next !== target.subnet) {
      const others = Previous.filter((subnet) => subnet !== target.subnet);
      return { change: change(current, { Next: target.subnet, Previous: others }), notes };
    }
    if (!nodes.every((node) => knows(node, Next))) return { notes };
    return { change: change(Next, { Previous: [...Previous, current] }), notes };
  }
  if (Next !== '') return { change: change(current, { Previous: [...Previous, Next] }), notes };
  if (Previous.length === 0) return { notes };

  // All nodes send from the current subnet. Only existing connections still use the previous ones.
  if (!nodes.every((node) => sendsFromSubnet(node, current))) return { notes };
  if (Since === '') return { change: change(current, { Previous, Since: new Date(now).toISOString() }), notes };
  const settled = Math.min(Date.parse(Since), now) + formerSubnetIdle_ms;
  if (now < settled) return { wakeAt: settled, notes };
  const left = Previous.filter((subnet) =>
    nodes.some(({ Description }) => Description?.Tunnel?.InUse.includes(subnet)),
  );
  return left.length === Previous.length ? { notes } : { change: change(current, { Previous: left, Since }), notes };
}

/** A node that is down need not be waited for: it receives all subnets before it works again. */
function isUpAndDescribed({ Status, Description }: Node): boolean {
  return Status?.State !== 'down' && Description !== null;
}

function knows({ Description }: Node, subnet: string): boolean {
  const tunnel = Description?.Tunnel;
  return tunnel?.Absent === true || tunnel?.Subnets.includes(subnet) === true;
}

function sendsFromSubnet({ Description }: Node, subnet: string): boolean {
  const tunnel = Description?.Tunnel;
  return tunnel?.Absent === true || tunnel?.Subnets[0] === subnet;
}

/**
 * The operator's choice; else the current subnet while nothing else uses it, then the first free candidate. `lastResortSubnet` is
 * left in any case. With the reason.
 */
function chooseSubnet(
  view: View,
  cluster: Cluster,
  current: string,
): { subnet: string; reason: string; warning?: string } {
  const requested = requestedTunnelSubnet(cluster.Spec?.Labels ?? {});
  const subnet = requested ?? current;
  const collision = tunnelCollision(subnet, view);
  const isLastResort = requested === undefined && current === lastResortSubnet;
  if (collision === undefined && !isLastResort) return { subnet, reason: 'as requested' };
  const reason = collision === undefined ? 'VPNs and clouds give out its addresses' : `${subnet} is also ${collision}`;
  const free = requested ?? tunnelSubnetCandidates.find((one) => tunnelCollision(one, view) === undefined);
  if (collision === undefined) return { subnet: free ?? subnet, reason };
  if (free !== undefined && free !== requested) return { subnet: free, reason };
  const others = requested === undefined ? ', and every other that Shoal would choose is in use too' : '';
  const warning = `the tunnel subnet ${reason}${others}: choose another one (swarm update --tunnel-subnet)`;
  return { subnet, reason, warning };
}
