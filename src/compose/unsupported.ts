// Keys of compose files that have no effect in a cluster, or are rejected, with the alternatives to suggest.

/** Accepted without a word: they say nothing about the containers that run. */
export const silentKeys = ['attach', 'develop'] as const;

/** Alternatives for rejected keys. They are not ignored because that would change what the service does. */
export const serviceReplacements: Readonly<Record<string, string>> = {
  models: 'run the model as a service, and pass its address in environment',
  provider: 'run what it provides as a service, or outside of the cluster',
  umask: `set it in the entrypoint, as with sh -c 'umask 027 && exec PROGRAM'`,
  use_api_socket: 'mount /var/run/docker.sock, and run the service on managers (deploy.placement.constraints)',
};
