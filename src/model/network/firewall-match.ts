import { labelRow } from '../labels/label-row.js';
import { oneOf } from '../labels/label-values.js';

export const firewallMatchLabel = labelRow('shoal.firewall.match', oneOf('published-port', 'task-port'), {
  on: 'cluster',
  flag: 'firewall-match',
  help: 'Which destination the iptables chain DOCKER-USER sees: "published-port", as under Docker Swarm, or "task-port"',
  default: 'task-port',
  inNewClusters: 'published-port',
  guide: 'networking.md#restrict-a-published-port',
  level: 5,
});
