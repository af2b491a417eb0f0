/** What Docker Compose writes on its containers; `project` also on its volumes and networks. */
export const composeLabels = {
  project: 'com.docker.compose.project',
  service: 'com.docker.compose.service',
  number: 'com.docker.compose.container-number',
  directory: 'com.docker.compose.project.working_dir',
  /** `True` for `docker compose run`. */
  oneOff: 'com.docker.compose.oneoff',
} as const;
