import { apiVersion, apiVersionMin } from '../../src/api/http/api-version.js';
import { smallSpec } from './api-fixture.js';
import { scenarios } from './beside-swarm/all.js';
import { usedBy } from './beside-swarm/flags.js';
import { knownDifferences, untried } from './beside-swarm/known.js';
import { clusterOperations } from './openapi.js';

// What docs/reference/compatibility.md is generated from (`npm run docs`). test/unit/api/compatibility.test.ts sends the requests that are refused.

/** Something that Docker accepts and Shoal refuses, with a request that shows it. */
export interface Refusal {
  what: string;
  why: string;
  path: string;
  body: object;
  status: number;
  says: RegExp;
}

const inContainer = (part: object) => smallSpec('web', { TaskTemplate: { ContainerSpec: { Image: 'shop', ...part } } });
const port = { TargetPort: 80, PublishedPort: 8080, Protocol: 'sctp' };

export const refusals: readonly Refusal[] = [
  {
    what: 'cluster volumes (`Mounts[].Type: cluster`)',
    why: 'no CSI drivers; use a volume driver of the engine that reaches all nodes',
    path: '/services/create',
    body: inContainer({ Mounts: [{ Type: 'cluster', Source: 'vol', Target: '/v' }] }),
    status: 501,
    says: /cluster volumes are not supported/,
  },
  {
    what: 'plugins as services (`TaskTemplate.Runtime: plugin`)',
    why: 'experimental in Docker; install plugins at each engine',
    path: '/services/create',
    body: smallSpec('web', { TaskTemplate: { Runtime: 'plugin', PluginSpec: { Name: 'p' } } }),
    status: 501,
    says: /plugins as services are not supported/,
  },
  {
    what: 'SCTP ports in ingress mode',
    why: 'the balancer speaks TCP and UDP; SCTP works in host mode',
    path: '/services/create',
    body: smallSpec('web', { EndpointSpec: { Ports: [port] } }),
    status: 501,
    says: /sctp is not supported in ingress mode/,
  },
  {
    what: 'secret drivers (`SecretSpec.Driver`)',
    why: 'engine plugins are not asked for secrets; give `Data`',
    path: '/secrets/create',
    body: { Name: 's', Driver: { Name: 'vault' } },
    status: 501,
    says: /secret drivers are not supported/,
  },
  {
    what: 'more than 100,000 tasks a service',
    why: 'planning was measured up to this; Docker accepts any number and stops working',
    path: '/services/create',
    body: smallSpec('web', { Mode: { Replicated: { Replicas: 100_001 } } }),
    status: 400,
    says: /100001 is above the limit of 100000 tasks a service/,
  },
];

/** What behaves differently from Docker. */
const differences: readonly (readonly [string, string])[] = [
  [
    'compose files',
    'of every version and kind work [as Compose means them](../guide/compose.md), with `.env`, `extends`, `include`, profiles, order of start, and keys that Docker’s client ignores or refuses. What a cluster does differently is said with file and line. Numbers arrive as Docker’s client spells them (`1.10` as `1.1`, `0755` as `493`), and those that change are named',
  ],
  [
    '`stack deploy`',
    'applies all of a stack or nothing, keeps a [history](../guide/compose.md#history-and-rollback), waits until the stack runs, and fails when a task keeps failing; Docker’s returns at once, as with `--detach`',
  ],
  [
    'secrets and configs of a stack whose content changed',
    'get a new version, and their services are updated; Docker refuses the deployment',
  ],
  [
    'networks of a stack with `driver: bridge`, and bind mounts of folders that do not exist',
    'become overlay networks, and the folders are created on the nodes; with Docker the services do not start',
  ],
  [
    'several compose files',
    'are [merged as by Compose](../guide/compose.md#several-files). Where Docker’s client merges in another way, that is said with file and line',
  ],
  [
    'compose and env files in UTF-16 (PowerShell’s `>`)',
    'are read; other encodings than Unicode are refused with the line',
  ],
  ['`Mounts[].TmpfsOptions.Options` (API 1.46)', 'ignored: older engines have no such option'],
  [
    '`POST /swarm/update` with a specification that leaves settings out',
    'they stay as they are. Docker resets each of them, which SDKs that rotate a token or key with an empty specification do not intend',
  ],
  [
    '`network ls --filter name=PART` of overlay networks',
    'matches a part of the name, with `^` and `$` for its ends, as for the engine’s own networks; Docker matches whole names only',
  ],
  ['`SwarmSpec.Raft.ElectionTick`, `HeartbeatTick`', 'stored and shown, without effect: elections have fixed timeouts'],
  [
    '`ExternalCAs` while the root is the cluster’s own (`swarm init --external-ca`, `swarm update --external-ca`)',
    'stored and shown, but not used: only the managers have that root’s key. Docker uses them, and no node can join. `shoal swarm init --ca-cert FILE --external-ca …` begins with the external CA’s root',
  ],
  [
    '`docker exec`, `logs`, `inspect`, `stats`, `attach` of a task’s container on another node',
    'work at any manager, by id or name; Docker knows only the containers of the node that is asked',
  ],
  [
    'removing a network (as `docker stack rm` does)',
    'waits up to a minute for the last tasks of removed services, which use their addresses until they have stopped',
  ],
  [
    'a version conflict, a name that is taken',
    'are reported by every manager alike, when the change is applied, in Docker’s words',
  ],
  [
    '`GET /events`',
    'a manager keeps the cluster’s last 10,000 events with their own times (all managers share them with `shoal daemon --event-store`); Docker’s engine keeps 256',
  ],
  ['service logs', 'of at most 500 containers at a time for one request; the others follow as those end'],
  [
    'images without a registry',
    'an image that is on the node is used as it is, and nothing waits for a registry that cannot be reached',
  ],
  [
    'networks with several subnets (`--subnet` more than once)',
    'a task that is on another network too may not reach the other subnets ([networking](../guide/networking.md#overlay-networks)); Docker gives its container routes to them',
  ],
  ['`service logs --follow` of a task that has ended', 'ends with its log; Docker’s never ends'],
  [
    'a task whose node no longer satisfies its constraints, or has less than its tasks reserve',
    'is shut down like any other, and its successor starts once it has stopped (for want of resources before that, with `start-first`); Docker calls it rejected (`assigned node no longer meets constraints`) and lets both run for a while',
  ],
  [
    'privileged containers, devices, GPUs, namespaces, fixed addresses and other options that a service has no field for',
    'are set by the flags of `docker run`, or by labels with Docker’s client: [container options](container-options.md)',
  ],
  [
    'ports with an address (`127.0.0.1:5432:5432`)',
    'are published [there alone](../guide/networking.md#publish-at-one-address) by `shoal service` and `shoal stack deploy`; Docker refuses them for services, and publishes those of compose files at every address. With Docker’s client use the label `shoal.ports.5432=127.0.0.1`',
  ],
  [
    '`--log-opt` without `--log-driver`',
    'is for the driver that the service has, else for the engine’s default one; Docker’s client drops it',
  ],
  [
    'a task that an update or a drain replaces with `stop-first`',
    'stops once its successor has its image and its container, so a replica is not away for a download, and an update whose image cannot be pulled stops nothing (a drained node is left all the same); Docker stops it at once',
  ],
  [
    '`start-first` where no node has room beside the old task (host port, `--replicas-max-per-node`, reservations)',
    'stops it first, one after the other, and says why in `UpdateStatus.Message`; in Docker the update never ends',
  ],
  [
    '`/var/run/docker.sock`',
    'leads to Shoal in services, and on the host after [`shoal socket take`](../guide/docker-socket.md); until then it is the bare engine’s there',
  ],
  [
    'a task behind Traefik that is to stop',
    'runs on for 20 s, [until the proxy has seen it go](../guide/reverse-proxies.md#updates); Docker stops it at once',
  ],
  [
    'names on overlay networks',
    'a task’s own stack wins a short name, and tasks that wait for their health check find each other; [names](../guide/names.md) has the rest',
  ],
  [
    'a machine that leaves and joins again',
    'keeps its labels, and its name means the new node; in Docker the name is ambiguous',
  ],
  [
    'a node that joins or returns',
    'gets its share of the running tasks, unless [rebalancing](../guide/services.md#even-out-nodes) is off; Docker leaves it empty',
  ],
  [
    'a task on a node that lacks its `external` volume, or has one with other options',
    '[runs elsewhere, or waits](../guide/volumes.md#shared-and-external-volumes); Docker creates an empty one, or uses the other',
  ],
  [
    'a task with a [local volume](../guide/volumes.md) whose node is lost, drained or full',
    'waits for that node; Docker starts it elsewhere with an empty volume',
  ],
  [
    'a task that a restart of the engine, or `docker stop`, ends with exit code 0',
    '[has not completed](../guide/services.md#changes-from-outside), so `on-failure` restarts it and a job runs again',
  ],
  [
    '`--restart-max-attempts`',
    'counts restarts after a task ended by itself, whichever manager leads; Docker counts moves off a drained or lost node too, and starts again with each leader',
  ],
  [
    '`shoal stack deploy`',
    'reads and checks every file, secret and network before it creates anything; Docker stops in the middle',
  ],
];

/** The text of docs/reference/compatibility.md. */
export function compatibilityPage(): string {
  const rows = clusterOperations.map(({ method, path, operation }) => {
    const query = (operation.parameters ?? []).filter((one) => one.in === 'query').map(({ name }) => `\`${name}\``);
    return `| \`${method} ${path}\` | ${query.join(', ')} |`;
  });
  const commandRows = [...usedBy(scenarios)]
    .sort(([one], [other]) => (one < other ? -1 : 1))
    .filter(([command]) => !['rm', 'run'].includes(command))
    .map(
      ([command, flags]) =>
        `| \`docker ${command}\` | ${[...flags]
          .filter((flag) => flag !== '--')
          .sort()
          .join(' ')} |`,
    );
  return `# Compatibility with Docker

Generated from the code by \`npm run docs\`.

Docker's client, SDKs and dashboards work with Shoal as with Docker's Swarm mode:

    docker context create shoal --docker host=unix:///var/run/shoal.sock && docker context use shoal    # or DOCKER_HOST=unix:///var/run/shoal.sock

## Compared with Docker Swarm

| | Swarm | Shoal |
|---|---|---|
| leader lost: next write | 9 to 25 s; an election takes ten ticks of a second | 1 to 2 s |
| node lost: its tasks run elsewhere | 16 to 18 s | within 5 s |
| managers that do not lead | forward every call to the leader | serve reads, writes and workers' sessions |
| Raft entries in a task's life | 7 to 11 | 2 to 4, shared by all tasks of the moment |
| rolling updates | connections to a stopping task may break | a task leaves rotation on every node before it is stopped |
| published ports | in the kernel (IPVS): the task sees the node | in the kernel (nftables): the task sees the client; where the kernel cannot, in the daemon |
| an image, and no registry in reach | a task waits, even where the node has the image | an image that is on the node is used at once |
| a container on another node | \`docker exec\` must be run there | \`exec\`, \`logs\`, \`inspect\`, \`stats\` from any manager |
| before an update | | \`service diff\`, \`--dry-run\` |
| a damaged Raft log | | refused with file and position; \`shoal raft verify\`, \`shoal raft dump\` |

[The benchmarks](../../bench/README.md#converge-against-docker-swarm) have the measured figures.

## API versions

Shoal supports Engine API versions ${apiVersionMin} to ${apiVersion}. It offers a client the newest one that the node's engine speaks as well, and names that engine's own lower bound: most commands are the engine's, and a client leaves out, or refuses, what is newer than the offered version, where
an old engine would silently drop it (\`docker run --mac-address\`). An engine that is upgraded under a running daemon is noticed at the next ping. Until an engine has answered, ${apiVersion} is offered.

Objects of the cluster do not depend on the engine's version. Fields of later versions are accepted, and a client may request a later version: with an engine of 1.41 (20.10), \`docker service create --oom-score-adj\` works with \`DOCKER_API_VERSION=1.47\`, and
\`shoal service create --oom-score-adj\` always. Options that a node's engine does not know are never dropped silently: a task with \`volume-subpath\` (Engine 26.0) or \`bind-recursive=readonly\` (25.0) runs only on nodes whose engine has it, and \`--health-start-interval\` (25.0) gives a warning. Requests for the engine are sent in the newest version that it speaks. Requests for the cluster are answered from ${apiVersionMin} on, also where the engine requires later ones.

## Unsupported

| what | answer | why |
|---|---|---|
${refusals.map(({ what, status, why }) => `| ${what} | ${status} | ${why} |`).join('\n')}

## Differences

| what | in Shoal |
|---|---|
${differences.map(([what, how]) => `| ${what} | ${how} |`).join('\n')}

## Side-by-side tests

Every command and flag of \`docker\` that concerns a cluster runs on a cluster of Shoal and on one of Docker's Swarm mode, on the same machine with two hosts each (\`test/extended/beside-swarm.test.ts\`). Exit codes, output and objects are compared field by field. The test fails for a command or flag of \`docker COMMAND --help\` that is
not tried, and for a difference below that no longer exists.

| what differs | how, and why |
|---|---|
${knownDifferences.map(({ what, why }) => `| ${what} | ${why} |`).join('\n')}

Not tested: ${Object.entries(untried)
    .map(([flag, why]) => `\`${flag}\` (${why})`)
    .join('; ')}.

| command | tested flags |
|---|---|
${commandRows.join('\n')}

## Other tests

| test | compares |
|---|---|
| \`test/unit/api/openapi.test.ts\` | endpoints, fields and responses with Docker's description of the Engine API v1.47 |
| \`test/unit/cli/golden\` | what \`shoal\` and \`stack deploy\` send with what Docker's client 28.2.2 sends for the same words |
| \`docker-client.test.ts\` | Docker's clients 20.10 and 28 on a real cluster |
| \`ecosystem.test.ts\` | stacks, dockerode, the Python SDK, and the calls of a dashboard (Portainer) and of a proxy that discovers services (Traefik) |
| \`registry.test.ts\`, \`remote-containers.test.ts\` | a registry that requires a login; containers of other nodes |
| \`test/real-programs/\` | Traefik, nginx, PostgreSQL, etcd, Docker Compose, BuildKit, registry logins, contexts and ssh, with the real programs |

## Endpoints

Everything that is not listed (images, containers, exec, build, volumes, plugins, …) is the node's own engine's, streams and upgraded connections included; \`/info\`, \`/version\`, \`/_ping\` and \`/events\` combine the engine's and the cluster's answers. [API beyond Docker's](api.md) has what Shoal adds.

| endpoint of the cluster | parameters |
|---|---|
${rows.join('\n')}
`;
}
