import type { Host } from '../../src/lab/hosts/host.js';
import { httpGet } from '../../src/lab/http.js';
import type { Lab } from '../../src/lab/lab.js';
import type { ListedTask } from './service.js';

/** The process ID of a container's first process, on the host that it runs on; undefined where the host has no such container. */
async function processOf(host: Host, container: string): Promise<string | undefined> {
  const options = { socketPath: host.engineSocket, path: `/containers/${container}/json` };
  const found = await httpGet(options, false).catch(() => undefined);
  return found && String((JSON.parse(found) as { State: { Pid: number } }).State.Pid);
}

/**
 * Runs a shell command in a container and returns what it printed, errors too. It enters the container's namespaces without the engine, which
 * takes a twentieth of the processor time of `docker exec`, but has the capabilities of the host.
 */
export async function runInContainer(host: Host, container: string, command: string): Promise<string> {
  const pid = await processOf(host, container);
  if (pid === undefined) throw new Error(`${host.name} has no container ${container}`);
  const { stdout, stderr } = await host.exec(['nsenter', '-t', pid, '-m', '-u', '-i', '-n', '-p', 'sh', '-c', command]);
  return (stdout + stderr).trim();
}

/** The host that runs a task, and the process ID there of the first process of its container. */
export async function locateTask(lab: Lab, task: ListedTask): Promise<{ host: Host; pid: string }> {
  const container = task.Status.ContainerStatus!.ContainerID;
  for (const host of lab.hosts) {
    const pid = await processOf(host, container);
    if (pid !== undefined) return { host, pid };
  }
  throw new Error(`no host has container ${container}`);
}

/** As `runInContainer`, wherever the task runs. */
export async function runInTask(lab: Lab, task: ListedTask, command: string): Promise<string> {
  const { host } = await locateTask(lab, task);
  return runInContainer(host, task.Status.ContainerStatus!.ContainerID, command);
}

/** The end of a `service create` whose tasks run this JavaScript, with the Node.js of the machine. */
export const nodeProgram = (source: string) => [
  ...['--mount', 'type=bind,source=/,target=/host,readonly', 'shoal/web:1'],
  ...['chroot', '/host', process.execPath, '-e', source],
];
