import { nodeDisplayName } from '../../model/node/node-names.js';
import { quoteShellWord } from '../../model/shell-words.js';
import type { Problem } from '../../model/status/report.js';
import type { AccessToken, AccessTokenSpec, Node } from '../../model/types.js';
import { countOf } from '../../model/wording.js';
import type { View } from '../../store/view.js';
import { factsOfNode, newProblem } from './judgement.js';

const day_ms = 24 * 60 * 60 * 1000;
const notice_days = 14;
const rootCertificate_days = 90;
const rootError_days = 10;

/** How long before its end a certificate is announced. A short-lived one would otherwise be a problem all its life. */
export const notice_ms = (lifetime_ms: number): number => Math.min(notice_days * day_ms, lifetime_ms / 6);

export function certificateProblem(view: View, node: Node, now_ms: number): Problem | undefined {
  const days = (Date.parse(node.CertificateExpiry) - now_ms) / day_ms;
  // A node renews its certificate while a fifth of the lifetime is left, at the latest.
  const lifetime_ms = (view.cluster()?.Spec?.CAConfig?.NodeCertExpiry || Number.POSITIVE_INFINITY) / 1e6;
  if (Number.isNaN(days) || days >= notice_ms(lifetime_ms) / day_ms) return undefined;
  return newProblem('node-certificate-ends', node.ID, {
    Severity: days < 1 ? 'error' : 'warning',
    Message: `The certificate of ${nodeDisplayName(node)} ${endsIn(days)}`,
    Remedy: 'The node could not renew its certificate. Check its log for the cause.',
    Command: 'journalctl -u shoal',
    Facts: { ...factsOfNode(node), end: node.CertificateExpiry },
  });
}

export function rootProblem(end_ms: number | undefined, now_ms: number): Problem | undefined {
  if (end_ms === undefined || end_ms - now_ms >= rootCertificate_days * day_ms) return undefined;
  const days = (end_ms - now_ms) / day_ms;
  return newProblem('root-certificate-ends', '', {
    Severity: days < rootError_days ? 'error' : 'warning',
    Message: `The cluster's root certificate ${endsIn(days)}`,
    Remedy: 'Rotate the root CA. Rotation does not interrupt connections.',
    Command: 'shoal swarm ca --rotate',
    Facts: { end: new Date(end_ms).toISOString() },
  });
}

/** A token that was created for less than the notice period is meant to expire. */
export function tokenProblem({ ID, Spec, CreatedAt }: AccessToken, now_ms: number): Problem | undefined {
  const { Name, ExpiresAt } = Spec!;
  const end_ms = Date.parse(ExpiresAt);
  const [days, lifetime_days] = [(end_ms - now_ms) / day_ms, (end_ms - Date.parse(CreatedAt)) / day_ms];
  if (!(days > 0 && days < notice_days && Math.round(lifetime_days) > notice_days)) return undefined;
  return newProblem('token-expires', ID, {
    Severity: 'warning',
    Message: `The access token ${Name} ${endsIn(days)}`,
    Remedy: `If it is still in use, create a successor, and give that to its users. Then run "shoal token rm ${Name}". To create one with the same permissions:`,
    Command: successorCommand(Spec!, Math.round(lifetime_days)),
    Facts: { token: Name, end: ExpiresAt },
  });
}

function successorCommand({ Name, Role, Stack, AllowsBuilds, ExpiresAt }: AccessTokenSpec, days: number): string {
  const flags = [
    `--role ${Role}`,
    Stack && `--stack ${quoteShellWord(Stack)}`,
    AllowsBuilds && '--allow-builds',
    `--expires ${days}d`,
  ];
  const name = `${Name.replace(/-\d{4}-\d\d-\d\d$/, '').slice(0, 50)}-${ExpiresAt.slice(0, 10)}`;
  return `shoal token create ${flags.filter(Boolean).join(' ')} ${name}`;
}

function endsIn(days: number): string {
  return days < 0 ? 'has expired' : days < 1 ? 'expires today' : `expires in ${countOf(Math.floor(days), 'day')}`;
}
