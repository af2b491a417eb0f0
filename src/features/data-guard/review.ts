import type { ReviewedChange, ReviewRequest } from '../../api/objects/change-review.js';
import { ShoalError } from '../../model/errors.js';
import { reason } from '../../model/reasons/reasons.js';
import type { OperationInit } from '../../model/types.js';
import { acceptLossFlagName, acceptLossLabels } from '../../model/volume/data-loss.js';
import { lossID } from '../../model/volume/loss-id.js';
import { type View, wholeView } from '../../store/view.js';
import type { DataLoss } from './data-change.js';
import { findDataLosses } from './find-losses.js';

/** The API cuts an error at 1,500 characters, and then drops its reasons. */
const listLength_max = 950;
const namesLength_max = 200;

type NamedLoss = DataLoss & { id: string };

/** Names what a change costs, and refuses it for each loss that its client has neither asked for nor accepted. */
export function guardData(change: ReviewedChange, request: ReviewRequest): ReviewedChange {
  const view = wholeView(request.view);
  const losses = findDataLosses(view, change.operations, request);
  const accepted = [...request.acceptedLosses, ...acceptedByLabels(view, change.operations)];
  const grave = losses.filter(({ remedy }) => remedy).map((loss) => ({ ...loss, id: idOf(view, loss) }));
  const refused = grave.filter(({ id }) => !accepted.includes(id));
  if (refused.length > 0 && !request.acceptsAllLosses) {
    const acceptedIDs = grave.filter((loss) => !refused.includes(loss)).map(({ id }) => id);
    throw refusalOf(refused, acceptedIDs, request);
  }
  return { ...change, findings: [...change.findings, ...losses] };
}

/** With the version of the tasks that have the data: an ID that stays in a file does not fit the same words about later data. */
function idOf(view: View, { message, services }: DataLoss): string {
  const versions = services.map((name) => view.byName('Service', name)).map((one) => `${one?.ID} ${one?.SpecVersion}`);
  return lossID([message, ...versions].join('\n'));
}

/** A removal sends no labels, so those that the object has count. */
function acceptedByLabels(view: View, operations: readonly OperationInit[]): string[] {
  return operations
    .flatMap(({ Action, ID = '', Service, Node }) => [
      Service?.Spec?.Labels,
      Service?.Spec?.TaskTemplate?.ContainerSpec?.Labels,
      Node?.Spec?.Labels,
      Action === 'remove' ? view.get('Node', ID)?.Spec?.Labels : undefined,
    ])
    .flatMap((labels) => acceptLossLabels[0]!.read(labels) ?? []);
}

function refusalOf(losses: readonly NamedLoss[], acceptedIDs: readonly string[], request: ReviewRequest): ShoalError {
  const lines = losses.map(({ id, message, remedy }) => `  ${id}: ${message}\n    To keep it, ${remedy}\n`);
  const shown = lines.filter((_, at) => at === 0 || lines.slice(0, at + 1).join('').length <= listLength_max);
  const ids = [...acceptedIDs, ...losses.slice(0, shown.length).map(({ id }) => id)].join(',');
  const rest = losses.slice(shown.length);
  const names = [...new Set(rest.flatMap(({ services }) => services))].join(', ');
  if (rest.length > 0)
    shown.push(
      `  ${rest.length} more, in ${names.length > namesLength_max ? `${names.slice(0, namesLength_max)}…` : names}\n`,
    );
  const ways: Record<ReviewRequest['acceptsBy'], string> = {
    flag: `add --${acceptLossFlagName}=${ids}`,
    label: `send this label with the change, on the service, its containers or the node: ${acceptLossLabels[0]}=${ids}`,
    command: `use the shoal command, and add --${acceptLossFlagName}=${ids}`,
  };
  const text = `the change was refused, because data would be lost or unprotected:\n${shown.join('')}To continue anyway, ${ways[request.acceptsBy]}`;
  const reasons = losses.map(({ id, message, remedy = '' }) => reason('data-at-risk', { id, message, remedy }));
  return new ShoalError('failed-precondition', text, { reason: reasons });
}
