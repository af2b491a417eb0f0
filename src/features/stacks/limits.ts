/** Of a deployment's request, and of its entry in Raft's log, which takes none that is larger. */
export const deployment_bytes_max = 16 * 1024 * 1024;

/** Undefined within the limit. */
export function sizeRefusal(stack: string, size_bytes: number): string | undefined {
  if (size_bytes <= deployment_bytes_max) return undefined;
  const inMiB = (bytes: number) => `${Math.ceil((bytes / 2 ** 20) * 10) / 10} MiB`;
  return `the deployment of stack ${stack} has ${inMiB(size_bytes)}, above the limit of ${inMiB(deployment_bytes_max)}: create large configs beforehand and declare them as external, or split the stack`;
}
