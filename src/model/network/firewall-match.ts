import { overriding } from '../defaults/table.js';
import { labelRow } from '../labels/label-row.js';
import { oneOf } from '../labels/label-values.js';

export const firewallMatchLabel = labelRow('shoal.firewall.match', oneOf('published-port', 'task-port'), {
  on: 'cluster',
  ...overriding('firewall-match'),
  help: 'Destination port that rules in the iptables chain DOCKER-USER match: "published-port", as under Docker Swarm, or "task-port"',
  guide: 'firewalls.md#restrict-a-published-port',
  level: 5,
});
