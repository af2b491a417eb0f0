import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { serviceFields } from '../../src/compose/schema-service.js';
import { serviceReplacements, silentKeys } from '../../src/compose/unsupported.js';
import { packageRoot } from '../../src/model/package-root.js';
import { containerOptions, refusedOptions } from '../../src/model/service/container-options/container-options.js';

const page = join(packageRoot(), 'docs', 'guide', 'compose.md');
const tableHeading = '| key | in a cluster |';

/** Keys that become fields of the service's specification. */
const meanings: Readonly<Record<string, string>> = {
  build:
    '[built](images.md#builds) on the engine of the node that the command talks to, beside `image` only if that is missing; every node gets the image',
  cap_add: 'as on one machine',
  cap_drop: 'as on one machine',
  cgroupns_mode: 'as `cgroup`',
  command: 'as on one machine',
  configs: 'a file in each container; see above',
  container_name: 'another name of the service on its networks. Containers have the names of their tasks',
  cpus: '`deploy.resources.limits.cpus`',
  credential_spec: 'as on one machine (Windows)',
  depends_on: 'holds back the first start; see above',
  deploy: 'all of it: mode, replicas, placement, resources, updates, restarts',
  dns: 'as on one machine',
  dns_opt: 'as on one machine',
  dns_search: 'as on one machine',
  entrypoint: 'as on one machine. An empty one takes the image’s away',
  env_file: 'read when the stack is deployed; see above',
  environment: 'as on one machine',
  extends: 'resolved when the stack is deployed',
  external_links: 'found on a network that both have; an alias through the label `shoal.external-links`',
  extra_hosts: 'as on one machine',
  group_add: 'as on one machine',
  healthcheck:
    'as on one machine. An unhealthy task is replaced: give a check that needs other services a `start_period`',
  hostname: 'as on one machine',
  image: 'pinned to its digest (`--resolve-image`)',
  init: 'as on one machine',
  isolation: 'as on one machine (Windows)',
  label_file: 'read when the stack is deployed',
  labels: 'on the containers. Those of the service are `deploy.labels`',
  links: 'the alias becomes a name of the other service on its networks',
  logging: 'as on one machine',
  mem_limit: '`deploy.resources.limits.memory`',
  mem_reservation: '`deploy.resources.reservations.memory`',
  network_mode:
    '`host`, `none`, and the network of [another service’s tasks](#shared-namespaces); `bridge` is the stack’s default network',
  networks:
    'overlay networks, `driver: bridge` too, and [macvlan and ipvlan](macvlan.md#in-a-stack-file); fixed addresses need a single replica',
  oom_score_adj: 'as on one machine',
  pids_limit: '`deploy.resources.limits.pids`',
  platform: 'only nodes of this platform run it',
  ports:
    'published on every node; with an address, [at that address](networking.md#publish-at-one-address) of each node that has it',
  pre_start: 'each step is [a job that the service waits for](#steps-before-the-start)',
  profiles: 'deployed only when the profile is enabled',
  pull_refresh_after: 'how often `pull_policy: refresh` pulls',
  read_only: 'as on one machine',
  restart: '`deploy.restart_policy`. Without either, tasks restart always',
  scale: '`deploy.replicas`',
  secrets: 'a file in each container; see above',
  shm_size: 'a mount at `/dev/shm`',
  stdin_open: 'as on one machine',
  stop_grace_period: 'as on one machine',
  stop_signal: 'as on one machine',
  sysctls: 'as on one machine',
  tmpfs: 'as on one machine, with all options; those beyond `size`, `mode` and `ro` through the label `shoal.tmpfs`',
  tty: 'as on one machine',
  ulimits: 'as on one machine',
  user: 'as on one machine',
  volume_driver: 'of volumes that declare none',
  volumes:
    'a task runs where the data of its [named volumes](volumes.md) is. Missing folders are created. `type: image` needs Engine 28',
  working_dir: 'as on one machine',
};

/** The page with its table of all keys, which is made from the schema and the table of container options. */
export function composePage(): string {
  const labels = new Map(
    containerOptions.map(({ composeKey, name: label }) => {
      const [key = '', part] = composeKey.split('.');
      return [key, part === undefined ? label : label.replace(/[^.]+$/, '…')];
    }),
  );
  const keys = [...new Set([...Object.keys(serviceFields), ...Object.keys(serviceReplacements)])].sort();
  const rows = keys.map((key) => `| \`${key}\` | ${meaningOf(key, labels)} |`);
  const [text = ''] = readFileSync(page, 'utf8').split(tableHeading);
  return `${text.trimEnd()}\n\n${tableHeading}\n|---|---|\n${rows.join('\n')}\n`;
}

function meaningOf(key: string, labels: ReadonlyMap<string, string>): string {
  const refusal = refusedOptions.get(`shoal.${key.replaceAll('_', '-')}`) ?? serviceReplacements[key];
  if (refusal !== undefined) return `refused: ${refusal}`;
  const known = meanings[key];
  if (known !== undefined) return known;
  if (silentKeys.some((one) => one === key)) return 'accepted; it says nothing about the containers';
  const label = labels.get(key);
  if (label === undefined) throw new Error(`docs/guide/compose.md: what becomes of the key ${key}?`);
  return `as on one machine, through the label \`${label}\``;
}
