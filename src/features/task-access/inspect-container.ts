import { getJSON } from '../../api/engine/engine-request.js';
import { ShoalError } from '../../model/errors.js';
import type { TaskTarget } from './task-target.js';

export interface InspectedContainer {
  HostConfig: { NetworkMode: string; UsernsMode?: string; Tmpfs?: Record<string, string> | null };
  NetworkSettings: { Networks: Record<string, unknown> | null };
  Mounts: { Type: string; Destination: string; Name?: string }[];
}

/** The task's container as its engine has it, with what the image and labels have added to the spec. */
export async function inspectTaskContainer({ connect, container, name }: TaskTarget): Promise<InspectedContainer> {
  const { response, body } = await getJSON(connect, `/containers/${container}/json`);
  if (response.statusCode !== 200) throw new ShoalError('unavailable', `the container of ${name} no longer exists`);
  return body as InspectedContainer;
}
