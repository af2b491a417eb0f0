// What managers answer in the sessions of nodes.
export { HttpPublisher } from './https/publishing/http-publisher.js';
export { LeaseGrants } from './leases/grants.js';
export { VolumeWorkExchange } from './volume-data/work/orders.js';
