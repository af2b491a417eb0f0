import { checkClockOffset } from '../../lab/conditions.js';
import { delay_ms_max } from '../../lab/delay.js';
import { parseEngine } from '../../lab/engines/releases.js';
import type { Host } from '../../lab/hosts/host.js';
import { installationVersion, parseInstallation } from '../../lab/hosts/installation.js';
import { runInteractive } from '../../lab/run.js';
import { checkUpgrade, confirmUpgrade, describeCheck, upgradeRefusal } from '../../migrations/check/check-upgrade.js';
import { checkOwnRules } from '../../migrations/check/own-rules.js';
import { shoalVersion } from '../../model/version.js';
import { createClient } from '../base/client/client.js';
import type { CommandSpec } from '../base/command-line/command.js';
import { booleanFlag, integerFlag } from '../base/command-line/flag.js';
import type { CommandContext } from '../base/context.js';
import { CliError } from '../base/errors.js';
import { labName, nameFlag, openLab, writeStatus } from './common.js';

export const labDown: CommandSpec = {
  usage: '[OPTIONS]',
  flags: [nameFlag],
  async run({ out }, values) {
    await openLab(values).down();
    out.write(`Removed test cluster ${labName(values)}\n`);
  },
};

export const labStatus: CommandSpec = {
  usage: '[OPTIONS]',
  flags: [nameFlag],
  run: (context, values) => writeStatus(context, openLab(values)),
};

/** Exits with the exit code of the command. */
export const labExec: CommandSpec = {
  usage: '[OPTIONS] HOST|client COMMAND [ARG...]',
  flags: [nameFlag],
  optionsFirst: true,
  async run(_context, values, [name, ...words]) {
    const command = words[0] === '--' ? words.slice(1) : words;
    if (command.length === 0) throw new CliError("requires a command after '--'");
    const lab = openLab(values);
    process.exitCode =
      name === 'client'
        ? await runInteractive([...lab.clientPrefix(), ...command])
        : await lab.host(name as string).execInteractive(command);
  },
};

const timesFlag = integerFlag('times', 'Number of requests, each on a new connection', {
  min: 1,
  max: 9999,
  defaultText: '1',
});

export const labGet: CommandSpec = {
  usage: '[OPTIONS] URL',
  flags: [nameFlag, timesFlag],
  async run(_context, values, [url]) {
    if (!/^https?:/.test(url as string) || !URL.canParse(url as string)) {
      throw new CliError(`${JSON.stringify(url)} is not a URL, such as http://10.99.0.11:8080/`);
    }
    process.exitCode = await runInteractive(
      openLab(values).httpClientCommand(url as string, values.get(timesFlag) ?? 1),
    );
  },
};

function createHostCommand(act: (host: Host) => Promise<void>): CommandSpec {
  return {
    usage: '[OPTIONS] HOST [HOST...]',
    flags: [nameFlag],
    async run({ out }, values, names) {
      const lab = openLab(values);
      for (const host of names.map((name) => lab.host(name))) await act(host);
      out.write(`${lab.hosts.map((host) => `${host.name} ${host.isUp() ? 'up' : 'down'}`).join('   ')}\n`);
    },
  };
}

export const labClock: CommandSpec = {
  usage: '[OPTIONS] OFFSET [HOST...]',
  flags: [nameFlag],
  async run({ out }, values, [offset = '', ...names]) {
    checkClockOffset('OFFSET', offset);
    const lab = openLab(values);
    const hosts = names.length === 0 ? lab.hosts : names.map((name) => lab.host(name));
    const before = hosts.filter((host) => !host.hasOwnClock);
    for (const host of hosts) host.setClock(offset);
    if (before.length > 0) {
      out.write(`${before.map(({ name }) => name).join(', ')}: takes effect when the daemon restarts\n`);
    }
  },
};

export const labDelay: CommandSpec = {
  usage: '[OPTIONS] DELAY [HOST...]',
  flags: [nameFlag],
  async run({ out }, values, [delay = '', ...names]) {
    const delay_ms = parseDelay_ms(delay);
    const lab = openLab(values);
    for (const host of names.length === 0 ? lab.hosts : names.map((name) => lab.host(name))) {
      await host.setDelay(delay_ms);
      out.write(`${host.name} ${delay_ms}ms\n`);
    }
  },
};

function parseDelay_ms(delay: string): number {
  const [, number, unit] = /^(\d+(?:\.\d+)?)(ms|s)$/.exec(delay) ?? [];
  const delay_ms = delay === '0' ? 0 : Number(number) * (unit === 's' ? 1000 : 1);
  if (delay_ms <= delay_ms_max) return delay_ms;
  throw new CliError(
    `DELAY ${JSON.stringify(delay)}: must be 0, or a time up to ${delay_ms_max / 1000}s, such as 80ms`,
  );
}

/** One host after the other, as an upgrade of a cluster goes. */
export const labEngine: CommandSpec = {
  usage: '[OPTIONS] VERSION [HOST...]',
  flags: [nameFlag],
  async run({ out }, values, [version = '', ...names]) {
    const engine = parseEngine(version);
    const lab = openLab(values);
    for (const host of names.length === 0 ? lab.hosts : names.map((name) => lab.host(name))) {
      await host.replaceEngine(engine);
      out.write(`${host.name} ${engine}\n`);
    }
  },
};

const restartFlag = booleanFlag(
  'restart',
  'Also run the checks of an upgrade on each node, and restart its daemon with the new build',
);

export const labInstall: CommandSpec = {
  usage: '[OPTIONS] DIRECTORY [HOST...]',
  flags: [nameFlag, restartFlag],
  async run(context, values, [word = '', ...names]) {
    const folder = parseInstallation(word);
    const lab = openLab(values);
    for (const host of names.length === 0 ? lab.hosts : names.map((name) => lab.host(name))) {
      const restarts = values.get(restartFlag) && (await host.isDaemonUp());
      if (restarts && installationVersion(folder) === shoalVersion())
        await checkHost(context, host, lab.layout.host(host.index).stateDirectory);
      await host.install(folder);
      if (restarts) {
        await host.signalDaemon('SIGTERM');
        await host.startDaemon();
      }
      context.out.write(`${host.name} ${installationVersion(folder)}\n`);
    }
  },
};

/** The check of `shoal upgrade`. */
async function checkHost({ clock, sleep, err }: CommandContext, host: Host, stateDirectory: string): Promise<void> {
  const client = createClient(`unix://${host.apiSocket}`);
  const runOnNode = (command: string, args: readonly string[]) => host.exec([command, ...args]);
  const check = await checkUpgrade({ client, clock, sleep, runOnNode }).finally(() => client.close());
  const override = `To upgrade ${host.name} anyway, leave out --restart, and run "shoal upgrade --force" there.`;
  if (check.obstacles.length > 0) throw upgradeRefusal(check, false, override);
  await checkOwnRules(stateDirectory, runOnNode);
  await confirmUpgrade(stateDirectory, check);
  err.write(describeCheck(check));
}

export const labPartition = createHostCommand((host) => host.partition());
export const labHeal = createHostCommand((host) => host.heal());
export const labCrash = createHostCommand((host) => host.crash());
export const labStart = createHostCommand((host) => host.start());
