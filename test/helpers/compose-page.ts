import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { serviceFields } from '../../src/compose/schema-service.js';
import { serviceReplacements, silentKeys } from '../../src/compose/unsupported.js';
import { packageRoot } from '../../src/model/package-root.js';
import { containerOptions, refusedOptions } from '../../src/model/service/container-options/container-options.js';

const page = join(packageRoot(), 'docs', 'reference', 'compose.md');
const tableHeading = '| Key | Behaviour in a cluster |';

const asOnOneMachine = 'Same as in Docker Compose';
const seeSecrets = 'See [Secrets and configs](../guide/secrets.md)';

/** Keys that become fields of the service's specification. */
const meanings: Readonly<Record<string, string>> = {
  build: 'The image is [built](images.md#builds) on one node of each architecture, and copied to the others',
  cap_add: asOnOneMachine,
  cap_drop: asOnOneMachine,
  cgroupns_mode: 'Same as `cgroup`',
  command: asOnOneMachine,
  configs: seeSecrets,
  container_name: 'Becomes a network alias of the service. Containers are named after their tasks',
  cpus: 'Same as `deploy.resources.limits.cpus`',
  credential_spec: asOnOneMachine,
  depends_on: 'See [Dependencies](#dependencies)',
  deploy: 'Fully supported: mode, replicas, placement, resources, updates, restarts',
  dns: asOnOneMachine,
  dns_opt: asOnOneMachine,
  dns_search: asOnOneMachine,
  entrypoint: asOnOneMachine,
  env_file: asOnOneMachine,
  environment: asOnOneMachine,
  extends: asOnOneMachine,
  expose: 'Sets the [default port of HTTP routes](https.md#the-port-of-a-route)',
  external_links: 'The target must share a network with the service. Aliases use the label `shoal.external-links`',
  extra_hosts: asOnOneMachine,
  group_add: asOnOneMachine,
  healthcheck: 'An unhealthy task is replaced. If the check depends on other services, set a `start_period`',
  hostname: asOnOneMachine,
  image: 'The service is [pinned](images.md#image-resolution) to the image that the tag points to',
  init: asOnOneMachine,
  isolation: asOnOneMachine,
  label_file: asOnOneMachine,
  labels: 'Set on the containers. For service labels, use `deploy.labels`',
  links: 'The alias becomes a network alias of the linked service',
  logging: asOnOneMachine,
  mem_limit: 'Same as `deploy.resources.limits.memory`',
  mem_reservation: 'Same as `deploy.resources.reservations.memory`',
  network_mode:
    'Supports `host`, `none`, and the network of [another service’s tasks](#shared-namespaces); `bridge` is the stack’s default network',
  networks:
    'Supports overlay networks (`driver: bridge` becomes one), and [macvlan and ipvlan](networking.md#macvlan-and-ipvlan); fixed addresses need a single replica',
  oom_score_adj: asOnOneMachine,
  pids_limit: 'Same as `deploy.resources.limits.pids`',
  platform: 'The service runs only on nodes with this platform',
  ports:
    'Published on every node. A port with an IP address is published [only at that address](../guide/networking.md#publish-a-port-on-localhost-or-one-ip-address), on each node that has it',
  pre_start: 'See [Pre-start steps](#pre-start-steps)',
  profiles: asOnOneMachine,
  pull_refresh_after: 'How often `pull_policy: refresh` pulls',
  read_only: asOnOneMachine,
  restart:
    'As in Compose, unless `deploy.restart_policy` has a `condition`. With neither key, a container that exits with 0 is finished, and one that fails is restarted',
  scale: 'Same as `deploy.replicas`',
  secrets: seeSecrets,
  shm_size: 'Becomes a mount at `/dev/shm`',
  stdin_open: asOnOneMachine,
  stop_grace_period: asOnOneMachine,
  stop_signal: asOnOneMachine,
  sysctls: asOnOneMachine,
  tmpfs: asOnOneMachine,
  tty: asOnOneMachine,
  ulimits: asOnOneMachine,
  user: asOnOneMachine,
  volume_driver: 'The driver for volumes that do not declare one',
  volumes:
    'A task runs on the node that holds its [named volumes](../guide/volumes.md). Missing host directories are created. `type: image` needs Engine 28',
  working_dir: asOnOneMachine,
};

/** The page with its table of all keys, which is made from the schema and the table of container options. Keys with one meaning share a row. */
export function composePage(): string {
  const keys = [...new Set([...Object.keys(serviceFields), ...Object.keys(serviceReplacements)])].sort();
  const rows = [...new Set(keys.map(meaningOf))].map((meaning) => {
    const names = keys.filter((key) => meaningOf(key) === meaning).map((key) => `\`${key}\``);
    return `| ${names.join(', ')} | ${meaning} |`;
  });
  const [text = ''] = readFileSync(page, 'utf8').split(tableHeading);
  return `${text.trimEnd()}\n\n${tableHeading}\n|---|---|\n${rows.join('\n')}\n`;
}

function meaningOf(key: string): string {
  const refusal = refusedOptions.get(`shoal.${key.replaceAll('_', '-')}`) ?? serviceReplacements[key];
  if (refusal !== undefined) return `Refused: ${refusal}`;
  const known = meanings[key];
  if (known !== undefined) return known;
  if (silentKeys.some((one) => one === key)) return 'Accepted, but ignored';
  if (!containerOptions.some(({ composeKey }) => composeKey.split('.')[0] === key)) {
    throw new Error(`docs/reference/compose.md: what becomes of the key ${key}?`);
  }
  return `${asOnOneMachine}, through [container options](container-options.md)`;
}
