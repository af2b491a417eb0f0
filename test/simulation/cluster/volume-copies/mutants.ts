import type { Mutant } from '../../mutants.js';

const fileOf = (name: string) => `features/volume-data/${name}.js`;
const [state, endings, lost] = [
  fileOf('work/consistent-state'),
  fileOf('changes/endings'),
  fileOf('failover/lost-volumes'),
];

// `npm run simulate:mutants -- volume-copies`
export const copyMutants: readonly Mutant[] = [
  { name: 'a copy of files in use', file: state, find: 'machine.freeze(names,', replace: 'machine.freeze([],' },
  {
    name: 'a freeze that nobody ends',
    file: state,
    find: 'await freeze.thaw().then(() => undefined, messageOf)',
    replace: 'undefined',
  },
  {
    name: 'a copy that has the time of its report',
    file: fileOf('standby/rounds'),
    find: 'Date.parse(work.RoundAt) + Status.StateAfterMilliseconds',
    replace: 'now',
  },
  {
    name: 'a standby that goes before another is complete',
    file: fileOf('standby/tend-group'),
    find: "lastStateOf(copy) === ''",
    replace: 'true',
  },
  {
    name: 'outdated data that is not kept',
    file: endings,
    find: 'Histories, ExpiresAt,',
    replace: 'Histories, ExpiresAt, IsDiscarded: true,',
  },
  {
    name: 'a promotion that does not wait for the lease',
    seed: 6,
    file: fileOf('changes/group'),
    find: 'lease.NodeID === nodeID &&',
    replace: 'false &&',
  },
];

// `npm run simulate:mutants -- volume-failover`
export const failoverMutants: readonly Mutant[] = [
  {
    name: 'a failover that no label asks for',
    file: lost,
    find: 'limits.length === 0 ? undefined',
    replace: 'limits.length === 0 ? 1e9',
    unitTest: 'unit/features/volume-data/replacing-data.test.js', // a second guard stops it wherever a service writes
  },
  { name: 'a failover that loses too much', file: lost, find: 'Math.min(...limits)', replace: '1e9' },
  {
    name: 'a standby that goes with the volume that was given up',
    file: fileOf('standby/origins'),
    find: "lastStateOf(copy) !== '' || mayHaveLastData(view, copy)",
    replace: 'false',
  },
];

// `npm run simulate:mutants -- volume-backups`
export const backupMutants: readonly Mutant[] = [
  {
    name: 'a planned time that is never over',
    file: fileOf('backups/controller'),
    find: 'NextAt: nextAfter(record, now)',
    replace: 'NextAt: record.NextAt',
  },
  {
    name: 'a restore in place that is given up with its node',
    seed: 11,
    file: fileOf('changes/replace-data'),
    find: "change.Phase === 'installing'",
    replace: "change.Phase === 'installing' && !change.IsCancelled && isUp(to)",
  },
];
