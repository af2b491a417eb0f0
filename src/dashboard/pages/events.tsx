import { ChangeNote } from '../components/change-note.js';
import { Page } from '../components/page.js';
import { SearchBox, useSearch } from '../components/search-box.js';
import { Status } from '../components/status.js';
import { Table } from '../components/table.js';
import { zoneName } from '../data/format.js';
import { useCluster } from '../data/live-connection.js';
import { type TimelineEntry, timelineOf } from '../data/timeline.js';

export function EventsPage() {
  const matches = useSearch();
  const entries = timelineOf(useCluster()).filter(({ kind, name, text, by, message, commit }) =>
    matches(kind, name, text, by, message, commit),
  );
  return (
    <Page title="Events" aside={<SearchBox label="Search events" />}>
      <Table<TimelineEntry>
        label="Events, the newest first"
        rows={entries}
        keyOf={({ key }) => key}
        empty='No recent event matches. "shoal events" also lists older ones.'
        columns={[
          {
            title: `Time (${zoneName()})`,
            sortBy: ({ time_ms }) => time_ms,
            render: ({ time_ms }) => <EventTime time_ms={time_ms} />,
          },
          { title: 'Kind', isSelfEvident: true, sortBy: ({ kind }) => kind, render: ({ kind }) => kind },
          {
            title: 'Name',
            isSelfEvident: true,
            sortBy: ({ name }) => name,
            render: ({ name, address }) => (address ? <a href={address}>{name}</a> : name),
          },
          {
            title: 'What happened',
            isWide: true,
            isSelfEvident: true,
            render: ({ text, isProblem, message, commit }) => (
              <>
                {isProblem ? <Status tone="bad">{text}</Status> : text}
                <ChangeNote message={message} commit={commit} />
              </>
            ),
          },
          { title: 'By', sortBy: ({ by }) => by ?? '', render: ({ by }) => by },
        ]}
      />
    </Page>
  );
}

/** The time of day; before today with the date. */
function EventTime({ time_ms }: { time_ms: number }) {
  const time = new Date(time_ms);
  const isToday = time.toDateString() === new Date().toDateString();
  const clock = time.toLocaleTimeString('en-GB');
  const date = isToday ? '' : `${time.toLocaleDateString('en-GB', { day: 'numeric', month: 'short' })} `;
  return <time dateTime={time.toISOString()}>{date + clock}</time>;
}
