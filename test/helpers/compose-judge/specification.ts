import { parse } from 'yaml';

// Every key of the Compose specification as of Docker Compose 5.8, in an example with a value that is not the default. Keys of an example that Shoal
// refuses hide each other, so such an example has only one. The names that a user chooses are `a`, `b`, `absent` and `nofile`.

const rates = '[{path: /dev/sda, rate: 1000}]';
const gpu = 'capabilities: [gpu, compute], driver: b, options: {a: b}';
const file = '[{source: a, target: /b, uid: "1", gid: "2", mode: 0400}]';
const hook = '[{command: a, user: b, privileged: true, working_dir: /a, environment: [A=a]}]';
const update =
  'parallelism: 2, delay: 1s, failure_action: continue, monitor: 9s, max_failure_ratio: 0.5, order: start-first';

/** Of services, jobs and steps of `pre_start`. */
export const containerExamples = [
  'image: other, command: a, entrypoint: b, user: a, group_add: [b], working_dir: /a, init: true, read_only: true',
  'environment: [A=a], env_file: [{path: a.env, format: raw}, {path: none.env, required: false}]',
  'labels: [a=b], label_file: a.env, annotations: [a=b], logging: {driver: local, options: {a: b}}',
  'cap_add: [NET_ADMIN], cap_drop: [CHOWN], privileged: true, security_opt: [no-new-privileges], userns_mode: host',
  'cgroup: host, cgroup_parent: a, ipc: host, pid: host, uts: host, isolation: process, runtime: a, platform: linux/arm64',
  'cpus: 0.5, cpu_shares: 9, cpuset: "0", cpu_rt_period: 2000, cpu_rt_runtime: 1000, pids_limit: 9, shm_size: 1m',
  'cpu_quota: 2000, cpu_period: 3000, ulimits: {nofile: {soft: 1, hard: 2}}, sysctls: [net.core.somaxconn=9]',
  'mem_limit: 9m, mem_reservation: 8m, memswap_limit: 20m, mem_swappiness: 9, oom_kill_disable: true, oom_score_adj: 9',
  `blkio_config: {weight: 10, weight_device: [{path: /dev/sda, weight: 10}], device_read_bps: ${rates}, device_read_iops: ${rates}}`,
  `blkio_config: {device_write_bps: ${rates}, device_write_iops: ${rates}}, storage_opt: {a: b}`,
  'devices: [{source: /dev/a, target: /dev/b, permissions: r}], device_cgroup_rules: ["c 1:1 r"]',
  `gpus: [{count: 2, ${gpu}}, {device_ids: [a]}]`,
  'dns: 192.0.2.1, dns_opt: [a], dns_search: a.test, domainname: a.test, extra_hosts: ["a=192.0.2.1"]',
  'hostname: a, mac_address: "02:00:00:00:00:01"',
  'networks: {a: {aliases: [b], use_service_name_alias: false, interface_name: b, driver_opts: {a: b}, priority: 1, gw_priority: 1}}',
  'networks: {a: {ipv4_address: 10.7.0.9, ipv6_address: "fd00::9", link_local_ips: [169.254.0.9], mac_address: "02:00:00:00:00:01"}}',
  'network_mode: host, stop_grace_period: 1s, stop_signal: SIGINT, pull_policy: refresh, pull_refresh_after: 1h',
  `secrets: ${file}, configs: ${file}, credential_spec: {config: a}`,
  'credential_spec: {file: a}',
  'credential_spec: {registry: a}',
  'volumes: [{type: bind, source: /a, target: /a, read_only: true, consistency: cached, bind: {selinux: z}}]',
  'volumes: [{type: bind, source: /a, target: /a, bind: {propagation: rslave, create_host_path: false, recursive: disabled}}]',
  'volumes: [{type: volume, source: a, target: /a, volume: {nocopy: true, subpath: a}}], tmpfs: /b, volumes_from: [b]',
  'volumes: [{type: volume, target: /a, volume: {labels: [a=b]}}]',
  'volumes: [{type: tmpfs, target: /a, tmpfs: {size: 1m, mode: 0700}}, {type: image, source: a, target: /b, image: {subpath: a}}]',
  'cpu_count: 1',
  'cpu_percent: 1',
  'models: {a: {endpoint_var: A, model_var: B}}',
  'umask: "027"',
  'use_api_socket: true',
];

/** Of services and jobs. */
const workloadExamples = [
  'build: {context: a, dockerfile: b, target: a, args: [A=a], labels: [a=b], tags: [a], pull: true, no_cache: true, network: host}',
  'build: {dockerfile_inline: a, cache_from: [a], cache_to: [a], no_cache_filter: [a], provenance: true, sbom: true}',
  `build: {shm_size: 1m, extra_hosts: ["a=192.0.2.1"], isolation: a, secrets: ${file}, ulimits: {nofile: {soft: 1, hard: 2}}}`,
  'build: {platforms: [linux/arm64]}',
  'build: {additional_contexts: [a=/a]}',
  'build: {entitlements: [network.host]}',
  'build: {privileged: true}',
  'build: {ssh: [default]}',
  'depends_on: {b: {condition: service_healthy, restart: true}, absent: {condition: service_started, required: false}}',
  'healthcheck: {test: a, interval: 1s, timeout: 2s, retries: 9, start_period: 3s, start_interval: 4s}',
  'healthcheck: {disable: true}, stdin_open: true, tty: true, expose: [80], labels: [traefik.enable=true]',
  'ports: [{name: a, app_protocol: a, mode: host, host_ip: 127.0.0.1, target: 80, published: 81, protocol: udp}]',
  'extends: {service: a, file: a.yml}',
  'profiles: [a]',
];

const serviceExamples = [
  'restart: always, scale: 2, attach: false, container_name: ab, links: ["b:e"], external_links: ["c:d"]',
  `post_start: ${hook}, pre_stop: ${hook}`,
  `deploy: {replicas: 2, endpoint_mode: dnsrr, labels: [a=b], update_config: {${update}}, rollback_config: {${update}}}`,
  'deploy: {mode: global, restart_policy: {condition: on-failure, delay: 1s, max_attempts: 2, window: 3s}}',
  'deploy: {placement: {constraints: [node.role==manager], preferences: [{spread: node.labels.a}], max_replicas_per_node: 1}}',
  'deploy: {resources: {limits: {cpus: 1, memory: 9m, pids: 9}, reservations: {cpus: 1, memory: 9m}}}',
  'deploy: {resources: {reservations: {generic_resources: [{discrete_resource_spec: {kind: a, value: 1}}]}}}',
  `deploy: {resources: {reservations: {devices: [{count: 2, ${gpu}}, {device_ids: [a], capabilities: [gpu]}]}}}`,
  `develop: {watch: [{path: a, action: sync, target: /a, ignore: [a], include: [b], initial_sync: true, exec: ${hook.slice(1, -1)}}]}`,
  'provider: {type: a, options: {a: b}}',
  'pre_start: [{per_replica: true}]',
];

const triggerExamples = [
  'manual: true',
  'manual: false',
  'schedule: [{cron: "0 3 * * *", timezone: Europe/Paris, missed_fires: skip}]',
  'schedule: [{cron: "0 3 * * *", concurrency: queue}]',
];

const declared = 'name: other, labels: [a=b]';
const ipam =
  'driver: default, options: {a: b}, config: [{subnet: 10.7.0.0/24, ip_range: 10.7.0.0/25, gateway: 10.7.0.2, aux_addresses: {a: 10.7.0.3}}]';
const topLevelExamples = [
  'version: "3.8", name: a, include: [{path: d/a.yml, env_file: a.env, project_directory: e}]',
  'models: {a: {name: a, model: a, context_size: 1, runtime_flags: [a]}}',
  `networks: {a: {${declared}, driver: macvlan, driver_opts: {a: b}, internal: true, attachable: true, enable_ipv4: false, enable_ipv6: true}}`,
  `networks: {a: {ipam: {${ipam}}}}, volumes: {a: {${declared}, driver: a, driver_opts: {a: b}}}`,
  `secrets: {a: {${declared}, file: a.env, template_driver: golang}}, configs: {a: {${declared}, file: a.env, template_driver: golang}}`,
  'secrets: {a: {environment: SET}}, configs: {a: {environment: SET}, b: {content: b}}',
  'secrets: {a: {driver: a, driver_opts: {a: b}}}',
  ['networks', 'volumes', 'secrets', 'configs']
    .map((section) => `${section}: {a: {external: {name: other}}}`)
    .join(', '),
];

/** The files that examples name. */
export const specificationFiles = {
  'a.env': 'FROM_FILE="a"\n',
  'a.yml': 'services: {a: {user: a}}\njobs: {a: {user: a}}\n',
  'd/a.yml': 'services: {c: {image: i, user: "$FROM_FILE", volumes: ["./a:/a"]}}\n',
};

export const keysOf = (example: string): Record<string, unknown> => parse(`{${example}}`, { version: '1.1' });

/** A project with these sections, and with what examples refer to. */
export function projectWith({ services, ...sections }: Record<string, unknown>): Record<string, unknown> {
  const stored = { a: { external: true } };
  const b = { image: 'i', networks: ['a'], volumes: ['a:/a'], secrets: ['a'], configs: ['a'] };
  const all = { b, ...(services as object) };
  return structuredClone({
    services: all,
    networks: { a: {} },
    volumes: { a: {} },
    secrets: stored,
    configs: stored,
    ...sections,
  });
}

const shared = [...containerExamples, ...workloadExamples];
/** Each with the sections that it is about. */
export const specificationExamples: readonly Record<string, unknown>[] = [
  ...[...shared, ...serviceExamples].map((keys) => ({ services: { a: { image: 'i', ...keysOf(keys) } } })),
  ...shared.map((keys) => ({ jobs: { a: { image: 'i', triggers: { manual: true }, ...keysOf(keys) } } })),
  ...containerExamples.map((keys) => ({ services: { a: { image: 'i', pre_start: [keysOf(keys)] } } })),
  ...triggerExamples.map((keys) => ({ jobs: { a: { image: 'i', triggers: keysOf(keys) } } })),
  ...topLevelExamples.map(keysOf),
];

/** The keys of the specification in a value, each as the path to it, and by its name, such as `services.*.ports.target`. */
export function* keysIn(
  value: unknown,
  path: string[] = [],
  names: string[] = [],
): Generator<{ path: string[]; name: string }> {
  if (typeof value !== 'object' || value === null) return;
  for (const [key, part] of Object.entries(value)) {
    const name = Array.isArray(value) ? [] : [/^(?:a|b|absent|nofile)$/.test(key) ? '*' : key];
    if (name[0] === key) yield { path: [...path, key], name: [...names, key].join('.') };
    yield* keysIn(part, [...path, key], [...names, ...name]);
  }
}
