import type { Cluster, Node } from '../types.js';

/** Docker's default; assigned by IANA (RFC 7348). */
export const dataPathPort_default = 4789;

export const dataPathPortOf = (cluster: Cluster | undefined) => cluster?.DataPathPort || dataPathPort_default;

/** Where WireGuard listens. Firewalls never see it as a destination: packets travel to the data path port. */
export const wireGuardPort = (dataPathPort: number) => dataPathPort + 2;

/** The address to which other nodes send the traffic of tasks; '' while it is unknown. */
export const dataPathAddressOf = ({ Status }: Pick<Node, 'Status'>) => Status?.DataPathAddr || Status?.Addr || '';
