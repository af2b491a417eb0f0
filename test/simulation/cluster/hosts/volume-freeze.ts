import type { Freeze } from '../../../../src/features/volume-data/machine/volume-machine.js';
import { ShoalError } from '../../../../src/model/errors.js';
import type { MachineSteps } from './machine-steps.js';

/** `freeze` of the simulated machine. Only its limit ends a freeze whose daemon has died. */
export function freezeVolumes(steps: MachineSteps, volumes: readonly string[], limit_ms: number): Promise<Freeze> {
  const { ground, host } = steps;
  const disk = host.volumes;
  const running = () => disk.usersOf(volumes).filter(({ phase }) => phase === 'running');
  const letWrite = () => {
    for (const name of volumes) disk.onChance(name);
  };
  return steps.inEngine(() => {
    letWrite();
    const held = running();
    const contents = volumes.map((name) => disk.read(name));
    let isThawAsked = false;
    disk.freezes.add(held);
    const cancelLimit = ground.world.after(limit_ms, () => {
      const isRead = [...disk.outgoing].some((one) => one.volumes.some((name) => volumes.includes(name)));
      const isAwake = steps.alive() && host.stalledUntil_ms < ground.world.now_ms - limit_ms;
      if (isAwake && !isRead && !isThawAsked) ground.failed(new Error(`${host.name} never thaws ${volumes}`));
      for (const other of disk.freezes)
        if (other === held || other.some((one) => held.includes(one))) disk.freezes.delete(other);
      letWrite();
    });
    disk.onMoment('frozen');
    const end = () => {
      cancelLimit();
      const hasHeld = disk.freezes.delete(held);
      const isUnwritten = volumes.every((name, at) => disk.read(name) === contents[at]);
      letWrite();
      disk.onMoment('thawed');
      if (!hasHeld) throw new ShoalError('conflict', 'the limit of the pause has passed');
      if (!isUnwritten) throw new ShoalError('conflict', 'a container has run during the pause');
    };
    return {
      thaw: () => {
        isThawAsked = true;
        return steps.inEngine(end);
      },
    };
  });
}
