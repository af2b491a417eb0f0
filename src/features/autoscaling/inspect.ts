import { section } from '../../cli/base/output/section.js';
import type { Service } from '../../model/api-types.js';
import { isAutoscaled } from '../../model/service/autoscaling.js';
import { shortTime } from '../../model/wording.js';
import { describeScaleLabels } from './labels.js';

export function describeAutoscaling({ Spec, ScaleStatus: status }: Service): string[] {
  const labels = Spec?.Labels ?? {};
  if (!isAutoscaled(labels)) return [];
  const { range, targets } = describeScaleLabels(labels);
  return section('Autoscaling:', [
    `Replicas:\t${range}`,
    `Targets:\t${targets || 'none'}`,
    `State:\t\t${status?.State ?? 'starting'}${status?.Message ? `: ${status.Message}` : ''}`,
    ...(status?.Changes ?? []).map(({ At, From, To, Reason }) => `${shortTime(At)}\t${From} to ${To}: ${Reason}`),
  ]);
}
