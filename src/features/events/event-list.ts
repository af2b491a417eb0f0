import type { ListFormat } from '../../cli/base/output/list-format.js';
import { oneLine } from '../../cli/base/output/table.js';
import type { ClusterEvent } from '../../model/events/cluster-event.js';
import { authorOfEvent, describeDetails, shortCommit } from '../../model/events/describe.js';
import { shortTime } from '../../model/wording.js';

const attribute = (event: ClusterEvent, name: string) => oneLine(event.Actor.Attributes[name] ?? '');
const timeOf = ({ timeNano }: ClusterEvent) => new Date(Math.round(timeNano / 1e6)).toISOString();

export const eventList: ListFormat<ClusterEvent> = {
  table: ['Time', 'By', 'Action', 'Type', 'Name', 'Details'],
  id: ({ Actor }) => Actor.ID,
  columns: [
    { name: 'Time', header: 'TIME', value: timeOf, cell: (event) => shortTime(timeOf(event)) },
    { name: 'By', header: 'BY', value: (event) => oneLine(authorOfEvent(event)) || 'automatic' },
    { name: 'Action', header: 'ACTION', value: ({ Action }) => Action },
    { name: 'Type', header: 'TYPE', value: ({ Type }) => Type },
    { name: 'Name', header: 'NAME', value: (event) => attribute(event, 'name') || event.Actor.ID },
    { name: 'Details', header: 'DETAILS', value: (event) => oneLine(describeDetails(event)), cell: detailsCell },
    { name: 'ID', header: 'ID', value: ({ Actor }) => oneLine(Actor.ID) },
    { name: 'Stack', header: 'STACK', value: ({ stack = '' }) => oneLine(stack) },
    { name: 'User', header: 'USER', value: (event) => attribute(event, 'actor.user') },
    { name: 'Message', header: 'MESSAGE', value: (event) => attribute(event, 'message') },
    { name: 'Commit', header: 'COMMIT', value: (event) => attribute(event, 'git.commit') },
  ],
};

function detailsCell(event: ClusterEvent): string {
  const { message, 'git.commit': commit } = event.Actor.Attributes;
  return [describeDetails(event), commit && `commit ${shortCommit(commit)}`, message && `"${message}"`]
    .filter(Boolean)
    .join(', ');
}
