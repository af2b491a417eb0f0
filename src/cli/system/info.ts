import { shoalVersion } from '../../model/version.js';
import type { CommandSpec } from '../base/command-line/command.js';
import { inspectFormatFlag, rendererOf } from '../base/output/inspect.js';
import { formatBytes } from '../base/output/units.js';
import { printWarnings } from '../base/output/warnings.js';
import { describeSwarm, type SwarmInfo } from './swarm-info.js';

/** The response of GET /info, with the fields that are used here. */
export interface Info {
  ID?: string;
  Containers?: number;
  ContainersRunning?: number;
  ContainersPaused?: number;
  ContainersStopped?: number;
  Images?: number;
  Driver?: string;
  Name?: string;
  ServerVersion?: string;
  ShoalVersion?: string;
  OperatingSystem?: string;
  OSType?: string;
  Architecture?: string;
  KernelVersion?: string;
  NCPU?: number;
  MemTotal?: number;
  DockerRootDir?: string;
  Labels?: string[] | null;
  Warnings?: string[] | null;
  Swarm?: SwarmInfo;
}

export const info: CommandSpec = {
  usage: '[OPTIONS]',
  flags: [inspectFormatFlag],
  async run(context, values) {
    const answer = await context.client.get<Info>('/info');
    const render = await rendererOf(values, describe);
    context.out.write(`${render(answer)}\n`);
    if (!values.get(inspectFormatFlag)) printWarnings(context, answer);
  },
};

function describe(answer: Info): string {
  const lines = ['Client:', ` Version:    ${shoalVersion()}`, '', 'Server:'];
  const add = (name: string, value: string | number | undefined) => {
    if (value !== undefined && value !== '') lines.push(` ${name}: ${value}`);
  };
  add('Containers', answer.Containers);
  add(' Running', answer.ContainersRunning);
  add(' Paused', answer.ContainersPaused);
  add(' Stopped', answer.ContainersStopped);
  add('Images', answer.Images);
  add('Server Version', answer.ServerVersion);
  add('Shoal Version', answer.ShoalVersion);
  add('Storage Driver', answer.Driver);
  if (answer.Swarm !== undefined) lines.push(...describeSwarm(answer.Swarm).map((line) => ` ${line}`));
  add('Kernel Version', answer.KernelVersion);
  add('Operating System', answer.OperatingSystem);
  add('OSType', answer.OSType);
  add('Architecture', answer.Architecture);
  add('CPUs', answer.NCPU);
  add('Total Memory', answer.MemTotal === undefined ? undefined : formatBytes(answer.MemTotal));
  add('Name', answer.Name);
  add('ID', answer.ID);
  add('Docker Root Dir', answer.DockerRootDir);
  if ((answer.Labels ?? []).length > 0) lines.push(' Labels:', ...answer.Labels!.map((label) => `  ${label}`));
  return lines.join('\n');
}
