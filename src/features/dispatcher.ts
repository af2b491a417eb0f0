// What managers answer in the sessions of nodes.
export { LeaseGrants } from './leases/grants.js';
