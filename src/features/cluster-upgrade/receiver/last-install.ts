import { rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { maskOutput } from '../../../model/access/mask-output.js';
import { tryReadFile } from '../../../model/optional-file.js';
import type { PackageInstall, UpgradePackage } from '../../../model/types.js';
import { readPackageRecord } from './held-package.js';
import { installScript, upgradeFiles } from './install-script.js';
import { type InstallUnit, installUnitName } from './install-unit.js';

const causeLines_max = 12;
const causeCharacters_max = 1_500;
/** What apt and dpkg print at every installation. The cause would be lost among it. */
const routineLine =
  /^(\(Reading database|debconf: delaying|Preparing to unpack|Unpacking|Setting up|Processing triggers) /;

/** `args`: see `installScript`. */
export async function beginInstall(
  directory: string,
  unit: InstallUnit,
  held: UpgradePackage,
  args: readonly string[],
): Promise<void> {
  const pathOf = (file: keyof typeof upgradeFiles) => join(directory, upgradeFiles[file]);
  await writeFile(pathOf('script'), installScript);
  await rm(pathOf('exitCode'), { force: true });
  await rm(pathOf('output'), { force: true });
  await writeFile(pathOf('lastInstall'), JSON.stringify(held), { flush: true });
  await unit.start(['/bin/sh', pathOf('script'), ...args]);
}

/** From the files that it has left, since the daemon that began it is gone. Null if there never was one. */
export async function readLastInstall(directory: string, unit: InstallUnit): Promise<PackageInstall | null> {
  const Package = readPackageRecord(directory, upgradeFiles.lastInstall);
  if (Package === undefined) return null;
  const exitCode = () => tryReadFile(join(directory, upgradeFiles.exitCode))?.trim();
  if (exitCode() === undefined && unit.isAvailable && (await unit.isRunning())) {
    return { Package, State: 'running', Cause: '' };
  }
  const code = exitCode(); // again: it may just have ended
  if (code === '0') return { Package, State: 'done', Cause: '' };
  const output = endOf(tryReadFile(join(directory, upgradeFiles.output)) ?? '');
  const Cause =
    code === undefined
      ? `the installation was interrupted (\`journalctl -u ${installUnitName}\` there may say why)\n${output}`.trim()
      : output || `the installation exited with code ${code}`;
  return { Package, State: 'failed', Cause };
}

/** Without dpkg's progress. */
function endOf(output: string): string {
  return maskOutput(output, [])
    .split('\n')
    .map((line) => line.trimEnd())
    .filter((line) => line !== '' && !routineLine.test(line))
    .slice(-causeLines_max)
    .join('\n')
    .slice(-causeCharacters_max);
}
