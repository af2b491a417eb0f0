import { isDeepStrictEqual } from 'node:util';
import { imageLabel } from '../../model/service/stack-label.js';
import type { OperationInit, ServiceInit } from '../../model/types.js';
import type { View } from '../../store/view.js';
import type { Caller } from './caller.js';

/** Marks a service whose labels a token that is limited to stacks has written. Other stacks must not rely on those, even after the token is revoked. */
export function withLabelOrigin(operation: OperationInit, caller: Caller, view: View): OperationInit {
  const { Service } = operation;
  if (!Service) return operation;
  const before = view.get('Service', operation.ID || Service.ID || '');
  const isWritten = caller.stack !== '' && (!before || !isDeepStrictEqual(labelsOf(before), labelsOf(Service)));
  if (!isWritten && !before?.HasLabelsOfStackToken) return operation;
  return { ...operation, Service: { ...Service, HasLabelsOfStackToken: true } };
}

/** Without the one that changes with each new image. */
const labelsOf = ({ Spec }: ServiceInit) => [
  { ...Spec?.Labels, [imageLabel]: '' },
  { ...Spec?.TaskTemplate?.ContainerSpec?.Labels },
];
