import { machineShutdown } from '../../../model/node/restart-window.js';
import { hasReason, reason } from '../../../model/reasons/reasons.js';
import type { DiskShortage, NodeDescription, NodeStatus } from '../../../model/types.js';
import { truncate } from '../sessions/node-input.js';

type NodeState = Pick<NodeStatus, 'State' | 'Message' | 'Reasons'>;

/** A node without a working engine is down, with the engine's error as its message. A full disk may be the cause. */
export function nodeState(engineError: string, disks: readonly DiskShortage[] = []): NodeState {
  const disk = diskState(disks);
  if (engineError === '') return { State: 'ready', ...disk };
  const Reasons = [reason('engine-failed', {})];
  if (engineError === machineShutdown) Reasons.push(reason('machine-shutdown', {}));
  const Message = [`engine: ${truncate(engineError)}`, disk.Message].filter(Boolean).join('; ');
  return { State: 'down', Message, Reasons: [...Reasons, ...disk.Reasons] };
}

/** The reported description. If the node has not reached its engine since it started, what is known of the engine stays. */
export function mergeDescription(
  reported: NodeDescription,
  known: NodeDescription | null | undefined,
): NodeDescription {
  if (reported.Engine?.EngineVersion || !known?.Engine?.EngineVersion) return reported;
  const { Platform, Resources, Engine } = known;
  return { ...reported, Platform, Resources, Engine };
}

/** Of a node whose heartbeats are missing. */
export const silentNode: NodeState = {
  State: 'down',
  Message: 'heartbeat failure',
  Reasons: [reason('node-silent', {})],
};

/** Whether the node is down because of missing heartbeats, and not because of its engine. */
export function isMarkedSilent(status: NodeStatus | null | undefined): boolean {
  return status?.State === 'down' && hasReason(status, 'node-silent');
}

const wordsByLack: ReadonlyMap<string, string> = new Map([
  ['space', 'is nearly full'],
  ['inodes', 'is nearly out of inodes'],
  ['read-only', 'is read-only'],
  ['writes', 'ran out of space for a container'],
]);

/** What the status of a node says of its disks. It has no free space, so that it changes only with a shortage and its rare measurements. */
export function diskState(shortages: readonly DiskShortage[]): Pick<NodeStatus, 'Message' | 'Reasons'> {
  const found = (['engine', 'state'] as const).flatMap((use) => {
    const shortage = shortages.find(({ Use, Lacks }) => Use === use && wordsByLack.has(Lacks));
    if (shortage === undefined) return [];
    const { Directory, Lacks, Consumers } = shortage;
    const facts = { directory: truncate(Directory), lacks: Lacks };
    const owner = use === 'engine' ? 'the engine' : 'the state directory';
    return {
      text: `the disk of ${owner} (${facts.directory}) ${wordsByLack.get(facts.lacks)}`,
      why:
        use === 'engine'
          ? reason('disk-low', { ...facts, consumers: truncate(Consumers ?? '') })
          : reason('state-disk-low', facts),
    };
  });
  return { Message: found.map(({ text }) => text).join('; '), Reasons: found.map(({ why }) => why) };
}
