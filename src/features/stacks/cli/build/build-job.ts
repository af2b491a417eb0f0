import type { Project } from '../../../../compose/project.js';
import { buildLabel } from '../../../../model/service/image-name.js';
import type { BuilderNode, ImageOnBuilder } from './builders.js';
import { defaultDockerfile, type PlannedBuild } from './plan-builds.js';

/** One build on one node. */
export interface BuildJob {
  plan: PlannedBuild;
  builder: BuilderNode;
  project: Project;
  /** Builds with the same key share the engine's copy of the context, so only changed files are sent. */
  contextKey: string;
  /** For the engine's build endpoint, without the session. */
  query: URLSearchParams;
}

export interface BuildResult {
  image: ImageOnBuilder;
  /** The paths of each request for files. */
  requests: (readonly string[])[];
  /** The names of its steps. */
  steps: string[];
}

/** The `cause` of the error of a failed build: the engine's own words, or none if the connection to it broke. */
export class BuildFailure extends Error {}

export function buildQueryOf(stack: string, plan: PlannedBuild, { Platform }: BuilderNode): URLSearchParams {
  const { build, tags, args } = plan;
  const isRemote = plan.dockerfile === undefined;
  const limits = [...(build.ulimits ?? [])].map(([Name, { soft, hard }]) => ({
    Name,
    Soft: Number(soft),
    Hard: Number(hard),
  }));
  const query = new URLSearchParams({
    version: '2',
    remote: isRemote ? build.context! : 'client-session',
    dockerfile: (isRemote && build.dockerfile) || defaultDockerfile,
    buildargs: JSON.stringify(args),
    labels: JSON.stringify({ ...Object.fromEntries(build.labels ?? []), [buildLabel]: stack }),
    ...(build.cache_from && { cachefrom: JSON.stringify(build.cache_from) }),
    ...(build.target && { target: build.target }),
    ...(build.network && { networkmode: build.network }),
    ...(build.no_cache && { nocache: '1' }),
    ...(build.pull && { pull: '1' }),
    ...(build.shm_size && { shmsize: String(build.shm_size) }),
    ...(limits.length > 0 && { ulimits: JSON.stringify(limits) }),
    ...(Platform && { platform: Platform }),
  });
  for (const tag of tags) query.append('t', tag);
  for (const [host, address] of build.extra_hosts ?? []) query.append('extrahosts', `${host}:${address}`);
  return query;
}
