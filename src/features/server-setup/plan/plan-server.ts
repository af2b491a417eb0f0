import { formatBytes } from '../../../cli/base/output/units.js';
import { rootCommand, type ServerIdentity, SetupError } from '../setup-error.js';
import type { ServerFacts } from './server-facts.js';

/** What the command wants of a server. */
export interface SetupGoal {
  version: string;
  isManager: boolean;
  allowsExisting: boolean;
  /** The command as it was typed. */
  command: string;
  /** The flags that keep this command off the ports of Docker Swarm. */
  swarmPortFlags: string;
}

/** What is left to do before the server can create or join a cluster. */
export interface ServerPlan {
  installsShoal: boolean;
  installsEngine: boolean;
  /** Adds the user to the group docker, so that clients reach the daemon without sudo. */
  grantsAccess: boolean;
}

const glibcMinor_min = 28;
/** The upload, and the installed files of Shoal and the engine. */
const free_bytes_min = 2 ** 30;

/** For a server that is in no cluster. The plan follows from its state alone, so a repeated command continues. Throws `SetupError`. */
export function planServer(server: ServerIdentity, facts: ServerFacts, goal: SetupGoal): ServerPlan {
  const installsEngine = !facts.hasEngine;
  const installsShoal =
    facts.version !== goal.version || facts.isInstallUnfinished || (installsEngine && facts.hasPackage);
  checkInstallation(server, facts, goal);
  if (installsShoal) checkSystem(server, facts, goal);
  if (!goal.allowsExisting) checkUnused(server, facts, goal);
  return { installsShoal, installsEngine, grantsAccess: goal.isManager && server.user !== 'root' };
}

export function describeServerPlan({ user }: ServerIdentity, plan: ServerPlan, { version }: SetupGoal): string[] {
  const engine = plan.installsEngine ? ' and Docker Engine' : '';
  return [
    ...(plan.installsShoal ? [`install Shoal ${version}${engine} with apt, and accept upgrades from managers`] : []),
    ...(plan.grantsAccess ? [`add ${user} to the group docker, which is equivalent to root access`] : []),
  ];
}

function checkInstallation(server: ServerIdentity, facts: ServerFacts, goal: SetupGoal): void {
  const { name } = server;
  if (facts.isDaemonRunning && !facts.hasProgram && !facts.isInstallUnfinished) {
    throw new SetupError(
      `${name} already runs a Shoal daemon, and was left as it is`,
      'the server has no "shoal" command, so the daemon runs in a container or from a checkout',
      'Use that installation to run "shoal swarm init" or "shoal swarm join".',
    );
  }
  const isInstalled = facts.hasProgram && (facts.hasClusterState || !facts.isInstallUnfinished);
  if (facts.version === undefined && isInstalled) {
    throw new SetupError(
      `Cannot tell whether ${name} is in a cluster`,
      'Shoal is installed, but its daemon does not respond at /var/run/shoal.sock',
      'Start the daemon, and repeat the command. If it does not start, "shoal doctor" on the server says why.',
      rootCommand(server, 'systemctl restart shoal'),
    );
  }
  if (facts.version === undefined && facts.hasClusterState) {
    throw new SetupError(
      `${name} still has the state of a cluster`,
      '/var/lib/shoal is left from an earlier installation, and a new daemon would continue with it',
      'To keep that cluster, install the package by hand. To start anew, move the state aside, and repeat the command.',
      rootCommand(server, 'mv -T /var/lib/shoal /var/lib/shoal.old'),
    );
  }
  if (isInstalled && !facts.hasPackage && facts.version !== goal.version) {
    throw new SetupError(
      `${name} runs Shoal ${facts.version} instead of ${goal.version}`,
      'it was not installed from the Debian package, so apt cannot replace it',
      `Install ${goal.version} there in the same way, run "shoal upgrade" there, and repeat the command.`,
    );
  }
}

function checkSystem({ name }: ServerIdentity, facts: ServerFacts, { version }: SetupGoal): void {
  const refuse = (cause: string, fix: string) => new SetupError(`Cannot install Shoal on ${name}`, cause, fix);
  const supported = 'Use a current Debian or Ubuntu with systemd, on amd64 or arm64.';
  if (!facts.hasApt) {
    const byHand = `On another Linux, install Docker Engine and the tarball of Shoal ${version} by hand, and repeat the command.`;
    throw refuse(`it runs ${facts.system}, which has no apt`, `${supported} ${byHand}`);
  }
  if (!['amd64', 'arm64'].includes(facts.architecture))
    throw refuse(`its architecture is ${facts.architecture}`, supported);
  if (facts.glibcMinor < glibcMinor_min)
    throw refuse(`${facts.system} has a glibc older than 2.${glibcMinor_min}`, supported);
  if (!facts.hasSystemd) throw refuse('systemd is not running', supported);
  if (facts.hasSnapEngine) {
    throw refuse(
      "its Docker Engine is a snap, which cannot mount Shoal's files into containers",
      'Save the data of its containers, run "snap remove docker" there, and repeat the command.',
    );
  }
  if (facts.free_bytes < free_bytes_min) {
    const fix = `Free at least ${formatBytes(free_bytes_min)} for /usr and /var.`;
    throw refuse(`its disk has only ${formatBytes(facts.free_bytes)} free`, fix);
  }
}

function checkUnused(server: ServerIdentity, facts: ServerFacts, goal: SetupGoal): void {
  const problem = `${server.name} is in use, and was left as it is`;
  const anyway = `${goal.command} --allow-existing`;
  if (facts.isInDockerSwarm) {
    throw new SetupError(
      problem,
      'it is a node of a Docker Swarm',
      'Set up Shoal beside the Swarm, on other ports. Once all of its nodes have joined, "shoal swarm takeover" on one of its managers migrates the services.',
      `${anyway} ${goal.swarmPortFlags}`,
    );
  }
  if (facts.composeProjects.length > 0) {
    throw new SetupError(
      problem,
      `Docker Compose runs ${facts.composeProjects.join(', ')} there`,
      "Set up Shoal beside the containers, which keep running. Then, in a project's directory, preview how Shoal takes it over with its data.",
      anyway,
      'shoal deploy --takeover --dry-run',
    );
  }
  if (facts.webListeners.length > 0) {
    throw new SetupError(
      problem,
      [...new Set(facts.webListeners.map(({ port, program }) => `${program} listens on port ${port}`))].join(', '),
      "Shoal's HTTP proxy needs ports 80 and 443. Stop and disable that program, and repeat the command. Or keep it, and do without HTTP routes on this server for now:",
      anyway,
    );
  }
}
