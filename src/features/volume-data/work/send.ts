import { ShoalError } from '../../../model/errors.js';
import { volumeNamesOf } from '../../../model/volume/copies.js';
import { Passes } from './passes.js';
import type { WorkContext } from './work-context.js';

/** Between passes while the move waits for something else: long enough that its tasks seldom stop during one. */
const rest_ms_min = 15_000;
const restPerPass = 3;
const othersLook_ms = 50;

/** Fills the copy on another node: passes while the tasks serve, and a last one when the order says that they have stopped. */
export async function sendVolumes(context: WorkContext): Promise<void> {
  const { machine, order, work, signal, clock } = context;
  // The last pass would have to send everything, with the tasks stopped.
  if (work.Passes !== 'more') throw new ShoalError('unavailable', 'the daemon of its node has restarted');
  const volumes = volumeNamesOf(work);
  await refuseUsers(context, false);
  const peer = { nodeID: work.PeerNodeID, address: order.PeerAddr, name: order.PeerName };
  const transfer = await machine.send({ workID: work.ID, copyID: work.CopyID, volumes, peer, rate: work.Rate }, signal);
  try {
    const passes = new Passes(context, transfer);
    let took_ms = await passes.untilSettled();
    for (let settled_ms = clock.monotonic(); context.work.Passes !== 'last';) {
      signal.throwIfAborted();
      context.report({ State: 'settled' });
      const left_ms = settled_ms + Math.max(rest_ms_min, restPerPass * took_ms) - clock.monotonic();
      if (left_ms > 0 || context.work.Passes !== 'more') await context.untilChange(left_ms > 0 ? left_ms : rest_ms_min);
      else {
        took_ms = await passes.make();
        settled_ms = clock.monotonic();
      }
    }
    // The leader withdraws such work when the tasks are held. A copier that it was just starting would pass for a user.
    while (context.isCopiedByOthers() && !signal.aborted) await context.untilChange(othersLook_ms);
    await whileUnused(context, () => passes.make({ isLast: true, commits: true }));
  } finally {
    await transfer.close();
  }
}

/**
 * Throws if a container could write to one of the volumes during `read`, also one that has come and gone. Read-only mounts do not count: the prune
 * protection mounts all volumes of the node again whenever one is added.
 */
async function whileUnused(context: WorkContext, read: () => Promise<unknown>): Promise<void> {
  const names = context.work.Volumes.map(({ Name, Alias }) => Alias?.Volume || Name);
  let trouble: string | undefined;
  const events = await context.volumes.events(({ name, isWritableMount }) => {
    if (isWritableMount && names.includes(name)) trouble ??= `a container has mounted ${name} during the last pass`;
  });
  void events.ended.then((why) => {
    trouble ??= `cannot watch ${names.join(', ')} during the last pass: ${why}`;
  });
  try {
    await refuseUsers(context, true);
    await read();
    await refuseUsers(context, true);
    if (trouble !== undefined) throw new ShoalError('conflict', trouble);
  } finally {
    events.close();
  }
}

/** A container that is no task cannot go along, and would be left with an empty volume. */
async function refuseUsers({ machine, work }: WorkContext, mustBeStopped: boolean): Promise<void> {
  const users = await machine.users(volumeNamesOf(work));
  const user = users.find(({ isTask, isRunning }) => !isTask || (mustBeStopped && isRunning));
  if (user === undefined) return;
  const what = user.isTask ? 'still runs' : 'is not a task, and cannot be moved; remove it first';
  throw new ShoalError('in-use', `the container ${user.name} mounts ${volumeNamesOf(work).join(' or ')}, but ${what}`);
}
