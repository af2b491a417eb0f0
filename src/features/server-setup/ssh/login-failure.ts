import { sshCommand } from '../../../cli/base/client/ssh/ssh-address.js';
import { type ServerIdentity, SetupError } from '../setup-error.js';

/** ssh has one exit code for all of its failures, so only its words tell them apart. */
export function explainLoginFailure({ name, address }: ServerIdentity, errors: string): SetupError {
  const advice: [RegExp, fix: string, ...commands: string[]][] = [
    [
      /IDENTIFICATION HAS CHANGED/,
      'If you have reinstalled the server, remove its old key with "ssh-keygen -R". If not, do not connect: somebody may be intercepting the connection.',
    ],
    [
      /Host key verification failed/,
      "Log in once, and compare the fingerprint with the one in your provider's console. Without a terminal, add the host key to ~/.ssh/known_hosts.",
      `${sshCommand(address)} exit`,
    ],
    [
      /Permission denied|Too many authentication failures/,
      'Check the user name: cloud images often have "ubuntu", "debian" or "admin" instead of root. Load the right key with ssh-add, or set IdentityFile in ~/.ssh/config.',
    ],
    [/Could not resolve hostname/, "Check the name, or use the server's IP address."],
    [
      /./s,
      'Check that the server has booted, and that its firewall and your provider allow SSH. For a port other than 22, use ssh://USER@HOST:PORT.',
    ],
  ];
  const cause = errors || 'ssh ended without a message';
  const [, fix, ...commands] = advice.find(([pattern]) => pattern.test(cause))!;
  return new SetupError(`Cannot log in to ${name}`, cause, fix, ...commands);
}
