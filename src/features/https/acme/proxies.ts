import type { HttpChallenge, Node } from '../../../model/types.js';
import type { View } from '../../../store/view.js';
import { isReadyProxy } from '../routes/node-roles.js';

/** Why the authority might not get the answer to a challenge from every node; '' if it would. */
export function unansweredBy(view: View, { Token, Type }: HttpChallenge): string {
  const challengePort = Type === 'tls-alpn-01' ? 443 : 80;
  const listens = ({ Description }: Node) => Description?.Http?.Ports.includes(challengePort) === true;
  // It gives no wrong answer, and nodes do not forward to it. One such machine must not stop all renewals.
  const cannotListen = (node: Node) => !listens(node) && Boolean(node.Description?.Http?.Problem);
  const proxies = [...view.list('Node')].filter((node) => isReadyProxy(node) && !cannotListen(node));
  if (!proxies.some(listens))
    return `no proxy listens on port ${challengePort}, where the CA validates the hostname. See \`shoal status\``;
  const late = proxies.filter(({ Description }) => !Description?.Http?.ChallengeTokens.includes(Token));
  return late.length === 0 ? '' : `the CA's challenge has not reached the proxy of ${namesOf(late)}`;
}

const namesOf = (nodes: readonly Node[]) =>
  nodes
    .map(({ ID, Description }) => Description?.Hostname || ID)
    .sort()
    .join(', ');

export function nodeAddresses(view: View): string[] {
  return [...view.list('Node')].flatMap(({ Status }) => Status?.Addr || []);
}
