// What managers answer in the sessions of nodes.
export { LeaseGrants } from './leases/grants.js';
export { VolumeWorkExchange } from './volume-data/work/orders.js';
