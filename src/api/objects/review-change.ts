import * as reviews from '../../features/change-reviews.js';
import { ShoalError } from '../../model/errors.js';
import { stackOf } from '../../model/service/stack-label.js';
import type { OperationInit, Service } from '../../model/types.js';
import { acceptedLossesHeader, dataLossHeader, lossScopeHeader } from '../../model/volume/data-loss.js';
import type { View } from '../../store/view.js';
import type { Api, RequestContext } from '../http/request-context.js';
import type { ReviewedChange, ReviewRequest } from './change-review.js';

export function dataLossChoice({ request }: RequestContext): 'refuse' | 'accept' | undefined {
  const choice = request.headers[dataLossHeader.toLowerCase()];
  if (choice === undefined || choice === 'refuse' || choice === 'accept') return choice;
  throw new ShoalError('invalid-argument', `the header ${dataLossHeader} must be refuse or accept`);
}

export function acceptedLossesOf({ request }: RequestContext): string[] {
  return String(request.headers[acceptedLossesHeader.toLowerCase()] ?? '').split(/\s*,\s*/);
}

/** Clients remove a stack service by service. Throws at the first if a later one would be refused. */
export function reviewStackRemoval(api: Api, context: RequestContext, view: View, first: Service): void {
  if (context.request.headers[lossScopeHeader.toLowerCase()] !== 'stack' || stackOf(first) === '') return;
  const removals = [...view.list('Service')]
    .filter((service) => stackOf(service) === stackOf(first))
    .map(({ ID }): OperationInit => ({ Action: 'remove', Kind: 'Service', ID }));
  reviewChange(api, context, view, removals);
}

interface ReviewOptions extends Pick<ReviewRequest, 'movesVolumes'> {
  isDeployment?: boolean;
  isRollback?: boolean;
}

/** The operations to propose, and the warnings for the response. Throws if a feature stops the change. `view`: the caller's. */
export function reviewChange(
  api: Api,
  context: RequestContext,
  view: View,
  operations: OperationInit[],
  { movesVolumes, isDeployment, isRollback }: ReviewOptions = {},
): ReviewedChange & { warnings: string[] } {
  const choice = dataLossChoice(context);
  // Docker's API takes no labels with a rollback.
  const takesLabels = !isRollback && !operations.some(({ Cluster }) => Cluster);
  const request: ReviewRequest = {
    view,
    acceptsAllLosses: choice === 'accept',
    acceptedLosses: acceptedLossesOf(context),
    acceptsBy: choice ? 'flag' : takesLabels ? 'label' : 'command',
    isFromDocker: !choice && !isDeployment,
    movesVolumes,
  };
  let change: ReviewedChange = { operations, findings: [] };
  if (!api.deploymentID) for (const review of Object.values(reviews)) change = review(change, request);
  return { ...change, warnings: change.findings.map(({ message }) => message) };
}
