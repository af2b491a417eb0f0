import { isDeepStrictEqual } from 'node:util';
import type { Service } from '../../../model/types.js';
import { shortImage } from '../../../model/wording.js';
import type { Change, Commit } from '../../../store/view.js';
import type { DeploymentMark } from './responses.js';

const marks_max = { ofService: 200, total: 10_000 };

/** When services were deployed, as far as this manager has applied those changes since its start. */
export class DeploymentMarks {
  /** The service that was deployed last comes last. */
  private readonly services = new Map<string, DeploymentMark[]>();
  private count = 0;

  record({ changes, time, actor }: Commit): void {
    for (const change of changes) {
      if (change.kind !== 'Service') continue;
      const { id, before, after } = change as Change<'Service'>;
      if (after === undefined) this.remove(id);
      // A snapshot does not say when its changes were made.
      if (after === undefined || time === '' || before?.SpecVersion === after.SpecVersion) continue;
      const Kind = kindOfChange(before, after, actor !== undefined);
      const Image = shortImage(after.Spec?.TaskTemplate?.ContainerSpec?.Image ?? '');
      if (Kind !== undefined) this.add(id, { Time: Math.floor(Date.parse(time) / 1000), Kind, Image });
    }
  }

  read(serviceID: string, since_ms: number): DeploymentMark[] {
    return (this.services.get(serviceID) ?? []).filter(({ Time }) => Time * 1000 >= since_ms);
  }

  private add(id: string, mark: DeploymentMark): void {
    const marks = [...(this.services.get(id) ?? []), mark].slice(-marks_max.ofService);
    this.remove(id);
    this.services.set(id, marks);
    this.count += marks.length;
    while (this.count > marks_max.total) this.remove(this.services.keys().next().value!);
  }

  private remove(id: string): void {
    this.count -= this.services.get(id)?.length ?? 0;
    this.services.delete(id);
  }
}

/** Undefined for the leader's scheduled runs and restarts. */
function kindOfChange(
  before: Service | undefined,
  after: Service,
  isByUser: boolean,
): DeploymentMark['Kind'] | undefined {
  if (before === undefined) return 'create';
  const [from, to] = [before.Spec?.TaskTemplate, after.Spec?.TaskTemplate];
  // The rollback of a stack is an ordinary update of its services.
  const isReverted = !isDeepStrictEqual(from, to) && isDeepStrictEqual(to, before.PreviousSpec?.TaskTemplate);
  if (isReverted || after.UpdateStatus?.State === 'rollback_started') return 'rollback';
  if (isByUser) return 'update';
  if (from?.ContainerSpec?.Image !== to?.ContainerSpec?.Image) return 'image-update';
  return from?.ForceUpdate === to?.ForceUpdate ? 'update' : undefined;
}
