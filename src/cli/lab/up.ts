import { existsSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { type NatMode, natModes } from '../../lab/conditions.js';
import { engineVersions, parseEngine } from '../../lab/engines/releases.js';
import { shoalCommand } from '../../lab/hosts/daemon-command.js';
import type { Host } from '../../lab/hosts/host.js';
import { parseInstallation } from '../../lab/hosts/installation.js';
import { Lab } from '../../lab/lab.js';
import { tryRun } from '../../lab/run.js';
import { packageRoot } from '../../model/package-root.js';
import type { CommandSpec } from '../base/command-line/command.js';
import { booleanFlag, type Flag, listFlag, textFlag, valueFlag } from '../base/command-line/flag.js';
import type { CommandContext } from '../base/context.js';
import { CliError } from '../base/errors.js';
import { parseInteger } from '../base/output/units.js';
import { labName, nameArguments, nameFlag, writeStatus } from './common.js';
import { parsePerHost, perHostOptions } from './per-host-option.js';

const hosts_default = 3;
const managers_max = 5; // more only make every write slower
const engineSocket = '/var/run/docker.sock';

const initFlag = booleanFlag('init', 'Initialize a swarm with up to five managers');
const noDaemonFlag = booleanFlag('no-daemon', 'Start only the Docker Engines');
const sharedFlag: Flag<string> = {
  ...textFlag(
    'shared-engine',
    'Share one Docker Engine between all hosts; does not require root (default socket /var/run/docker.sock)',
  ),
  kind: '[=socket]',
  valueWhenBare: engineSocket,
};
const versionFlag = listFlag(
  'engine',
  `Docker Engine version for all hosts or one host: ${engineVersions.join(', ')}, or a directory with dockerd`,
  (word) => parsePerHost(word, parseEngine),
  {
    kind: '[HOST=]VERSION',
    defaultText: '$SHOAL_LAB_ENGINE, or the installed one',
  },
);
const installationFlag = listFlag(
  'installation',
  'Shoal build for all hosts or one host: a directory with bin/shoal',
  (word) => parsePerHost(word, parseInstallation),
  { kind: '[HOST=]DIRECTORY', defaultText: 'the running build' },
);
const engineFlag = listFlag('engine-flag', 'Additional flag for every dockerd', (word) => word);
const daemonFlag = listFlag('daemon-flag', 'Additional flag for every shoal daemon', (word) => word);

const addressFlag = listFlag(
  'host-address',
  'Add a network interface to every host; specify its IP address on the first host (e.g. "tailscale0=100.101.0.1/10")',
  (word) => word,
);
const natFlag = listFlag(
  'nat',
  `Put all hosts or one host behind one-to-one NAT: ${natModes.join(', ')}`,
  (word) => parsePerHost(word, (mode) => mode),
  { kind: '[HOST=]MODE' },
);
const bytes = (name: string, usage: string) => valueFlag(name, 'int', usage, (word) => parseInteger(word, 1));
const mtuFlag = bytes('mtu', "MTU of the hosts' network interfaces");
const pathFlag = bytes('path-mtu', 'Largest packet that passes between hosts; larger ones are dropped');
const uplinkFlag = textFlag('uplink', 'Name of a bridge that holds the address of the host (e.g. "br-ex")');
const legacyFlag = booleanFlag('legacy-firewall', 'Run the engines with iptables-legacy');
const usersFlag = booleanFlag('userns', 'Run the engines with user namespace remapping');
const clockFlag = textFlag('clock', 'Clock offset of the daemons (e.g. "+400d")');
const disksFlag = booleanFlag('disks', 'Give each host its own file system, so that a crash loses unflushed writes');

export const labUp: CommandSpec = {
  usage: '[OPTIONS] [HOSTS]',
  flags: [
    nameFlag,
    initFlag,
    noDaemonFlag,
    sharedFlag,
    versionFlag,
    installationFlag,
    engineFlag,
    daemonFlag,
    addressFlag,
    natFlag,
    mtuFlag,
    pathFlag,
    uplinkFlag,
    legacyFlag,
    usersFlag,
    clockFlag,
    disksFlag,
  ],
  async run(context, values, [hosts]) {
    const name = labName(values);
    const { err } = context;
    context.onInterrupt(() => {
      err.write(`Interrupted. To remove what was created: shoal lab down${nameArguments(name)}\n`);
      process.exit(130);
    });
    const isInit = values.get(initFlag) ?? false;
    const isEngineOnly = values.get(noDaemonFlag) ?? false;
    if (isInit && isEngineOnly) throw new CliError('--init needs daemons: it cannot be used with --no-daemon');
    const engines = perHostOptions(values.get(versionFlag));
    const installations = perHostOptions(values.get(installationFlag));
    const nats = perHostOptions(values.get(natFlag));
    const lab = await Lab.up({
      name,
      hosts: hosts === undefined ? hosts_default : parseHostCount(hosts),
      sharedEngine: values.get(sharedFlag),
      engine: engines.all,
      engines: engines.single,
      installation: installations.all,
      installations: installations.single,
      engineFlags: values.get(engineFlag) ?? [],
      daemonFlags: isEngineOnly ? undefined : (values.get(daemonFlag) ?? []),
      addresses: values.get(addressFlag),
      nat: nats.all as NatMode | undefined, // the lab checks them
      nats: nats.single as Record<string, NatMode> | undefined,
      mtu: values.get(mtuFlag),
      pathMTU: values.get(pathFlag),
      uplink: values.get(uplinkFlag),
      legacyFirewall: values.get(legacyFlag),
      userNamespaces: values.get(usersFlag),
      clock: values.get(clockFlag),
      disks: values.get(disksFlag),
    });
    if (isInit) await formCluster(lab.hosts);
    await writeStatus(context, lab);
    context.out.write(nextSteps(context, lab, { name, isInit, isEngineOnly }));
  },
};

function parseHostCount(word: string): number {
  try {
    return parseInteger(word, 0);
  } catch (error) {
    throw new CliError(`HOSTS: ${(error as Error).message}`, { cause: error });
  }
}

interface CreatedLab {
  name: string;
  isInit: boolean;
  isEngineOnly: boolean;
}

function nextSteps({ env }: CommandContext, lab: Lab, { name, isInit, isEngineOnly }: CreatedLab): string {
  const [first] = lab.hosts as [Host];
  const end = `To remove it:\n\n    shoal lab down${nameArguments(name)}\n`;
  const bin = join(packageRoot(), 'bin');
  const isInPath = (env.PATH ?? '').split(delimiter).some((folder) => existsSync(join(folder, 'shoal')));
  const path = isInPath ? [] : [`export PATH=${bin}:$PATH`];
  const use = isEngineOnly
    ? [`docker -H unix://${first.engineSocket} ps`]
    : [
        `export SHOAL_HOST=unix://${first.apiSocket}`,
        ...(isInit
          ? [
              'shoal service create --name web --replicas 3 -p 8080:80 shoal/web:1',
              `shoal lab get${nameArguments(name)} http://${first.address}:8080/`,
            ]
          : ['shoal swarm init']),
      ];
  return `\nTo use the cluster:\n\n    ${[...path, ...use].join('\n    ')}\n\n${end}`;
}

/** Runs `shoal swarm init` on the first host and `shoal swarm join` on the others. */
async function formCluster(hosts: readonly Host[]): Promise<void> {
  const [first, ...others] = hosts as [Host, ...Host[]];
  const shoal = async (host: Host, ...args: string[]) => {
    const [program, ...rest] = shoalCommand('-H', `unix://${host.apiSocket}`, ...args) as [string, ...string[]];
    const output = await tryRun(program, rest);
    if (output.code !== 0) throw new CliError(`${host.name}: shoal ${args.join(' ')}: ${output.stderr.trim()}`);
    return output.stdout.trim();
  };
  await shoal(first, 'swarm', 'init');
  for (const [at, host] of others.entries()) {
    const token = await shoal(first, 'swarm', 'join-token', '-q', at + 1 < managers_max ? 'manager' : 'worker');
    await shoal(host, 'swarm', 'join', '--token', token, `${first.address}:2377`);
  }
}
