/** What Docker Compose writes on its containers; `project` also on its volumes and networks. */
export const composeLabels = {
  project: 'com.docker.compose.project',
  service: 'com.docker.compose.service',
  number: 'com.docker.compose.container-number',
  /** `True` for `docker compose run`. */
  oneOff: 'com.docker.compose.oneoff',
} as const;
