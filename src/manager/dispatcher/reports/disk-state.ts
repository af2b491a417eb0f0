import { reason } from '../../../model/reasons/reasons.js';
import type { DiskShortage, NodeStatus } from '../../../model/types.js';
import { truncate } from '../sessions/node-input.js';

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
