import { useEffect, useState } from 'preact/hooks';
import type { ServiceRow } from '../../api/dashboard/live-data.js';
import { Facts, Section } from '../../dashboard/components/page.js';
import { Status, type Tone } from '../../dashboard/components/status.js';
import { Table } from '../../dashboard/components/table.js';
import { DayAndTime } from '../../dashboard/components/time.js';
import { useCluster } from '../../dashboard/data/live-connection.js';
import type { FeaturePanels } from '../../dashboard/feature-panels.js';
import { loadService, type ServiceObject } from '../../dashboard/service/api-objects.js';
import { scheduleLabels, scheduleTextOf } from '../../model/service/schedule-labels.js';

const runTones: Readonly<Record<string, Tone>> = {
  running: 'busy',
  complete: 'good',
  failed: 'bad',
  missed: 'warning',
};

export const schedulePanels: FeaturePanels = {
  Service: (props) => (props.details.ScheduleStatus ? <Schedule {...props} /> : null),
};

/** When a service with a schedule runs, and how its latest runs went. */
function Schedule({ service, details }: { service: ServiceRow; details: ServiceObject }) {
  const { NextRun, Timezone, Runs = [] } = useScheduleStatus(service, details) ?? {};
  const labels = details.Spec?.Labels ?? {};
  const times = scheduleTextOf(labels);
  const [, ownZone] = /^\s*(?:CRON_)?TZ=(\S+)/.exec(times ?? '') ?? [];
  const none = labels[scheduleLabels.suspend.name] === 'true' ? 'none: it is suspended' : 'none';
  return (
    <>
      <Section title="Schedule">
        <Facts
          facts={[
            ['Times', <code key="times">{times}</code>],
            ['Time zone', ownZone ?? Timezone],
            ['Next run', NextRun ? <DayAndTime key="next" time={NextRun} /> : none],
          ]}
        />
      </Section>
      <Section title="Runs">
        <Table
          label="Runs"
          rows={[...Runs].reverse()}
          keyOf={({ PlannedAt, StartedAt }) => `${PlannedAt} ${StartedAt}`}
          empty="It has not run yet."
          columns={[
            { title: 'Run', render: ({ PlannedAt, StartedAt = '' }) => <DayAndTime time={PlannedAt || StartedAt} /> },
            { title: 'State', render: ({ State = '' }) => <Status tone={runTones[State] ?? 'idle'}>{State}</Status> },
            {
              title: 'Remark',
              isWide: true,
              render: ({ Message, PlannedAt }) => Message || (PlannedAt ? '' : 'started manually'),
            },
          ]}
        />
      </Section>
    </>
  );
}

/** How a run ends follows from its tasks, without a change of the service: so it is read anew when more of them have ended. */
function useScheduleStatus({ id }: ServiceRow, details: ServiceObject): ServiceObject['ScheduleStatus'] {
  const ended = useCluster()
    .tasksOfService(id)
    .filter(({ state, desired }) => state === 'complete' || desired === 'shutdown')
    .map((task) => task.id)
    .join();
  const [status, setStatus] = useState(details.ScheduleStatus);
  useEffect(() => {
    let isOutdated = false;
    loadService(id).then(
      (loaded) => !isOutdated && setStatus(loaded.ScheduleStatus),
      () => undefined, // the connection's state is shown by the frame of the page
    );
    return () => {
      isOutdated = true;
    };
  }, [id, details, ended]);
  return status;
}
