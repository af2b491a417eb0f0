import { describeScaleLabels, isAutoscaled } from '../../../model/service/scaling/scale-labels.js';
import { Facts, Section } from '../../components/page.js';
import { Ago } from '../../components/time.js';
import type { ServiceObject } from '../api-objects.js';

/** The range and the targets of a service whose replicas follow its load, and why their number changed. */
export function Autoscaling({ details }: { details: ServiceObject | undefined }) {
  const labels = details?.Spec?.Labels ?? {};
  if (!isAutoscaled(labels)) return null;
  const { range, targets } = describeScaleLabels(labels);
  const { State = 'starting', Message, Changes = [] } = details?.ScaleStatus ?? {};
  const changes = [...Changes].reverse().map(({ At = '', From, To, Reason }) => (
    <div key={At} class="muted">
      {From} → {To}, <Ago time={At} /> ago: {Reason}
    </div>
  ));
  return (
    <Section title="Autoscaling">
      <Facts
        facts={[
          ['Replicas', range],
          ['Targets for each replica', targets],
          ['State', Message ? `${State}: ${Message}` : State],
        ]}
      />
      {changes}
    </Section>
  );
}
