import type { ContainerSpec, HealthConfig } from '../../model/api-types.js';
import { setInteger } from '../../model/encoding/int64.js';
import { mergeCapabilities } from '../../model/service/capabilities.js';
import type { ComposeService } from '../schema-service.js';
import { convertSecurityOptions } from '../security-options.js';

/** Converts everything except image, environment, labels and mounts. `refuse` creates the error for invalid input. */
export function convertContainer(service: ComposeService, refuse: (what: string) => Error): ContainerSpec {
  const capabilities = mergeCapabilities({ add: service.cap_add ?? [], drop: service.cap_drop ?? [] }, [], []);
  const spec: ContainerSpec = {
    // An empty list would mean the image's entry point.
    Command: service.entrypoint?.length === 0 ? [''] : (service.entrypoint ?? []),
    Args: service.command ?? [],
    Hostname: service.hostname ?? '',
    Dir: service.working_dir ?? '',
    User: service.user ?? '',
    Groups: service.group_add ?? [],
    StopSignal: service.stop_signal ?? '',
    TTY: service.tty ?? false,
    OpenStdin: service.stdin_open ?? false,
    ReadOnly: service.read_only ?? false,
    Hosts: (service.extra_hosts ?? []).map(([host, address]) => `${address} ${host}`),
    Isolation: service.isolation ?? '',
    Sysctls: Object.fromEntries(service.sysctls ?? []),
    CapabilityAdd: capabilities.add,
    CapabilityDrop: capabilities.drop,
    Ulimits: [...(service.ulimits ?? [])]
      .map(([Name, { soft, hard }]) => {
        const limit = { Name };
        setInteger(limit, 'Soft', soft);
        setInteger(limit, 'Hard', hard);
        return limit;
      })
      .sort((a, b) => (a.Name < b.Name ? -1 : 1)),
    OomScoreAdj: service.oom_score_adj ?? 0,
  };
  if (service.init !== undefined) spec.Init = service.init;
  if (service.stop_grace_period !== undefined) spec.StopGracePeriod = service.stop_grace_period;
  if (service.dns || service.dns_search || service.dns_opt) {
    spec.DNSConfig = {
      Nameservers: service.dns ?? [],
      Search: service.dns_search ?? [],
      ...(service.dns_opt && { Options: service.dns_opt }),
    };
  }
  const health = convertHealthcheck(service, refuse);
  if (health !== undefined) spec.Healthcheck = health;
  spec.Privileges = convertSecurityOptions(service.security_opt ?? []);
  const { file, registry } = service.credential_spec ?? {};
  if (file || registry) spec.Privileges.CredentialSpec = file ? { File: file } : { Registry: registry };
  return spec;
}

function convertHealthcheck(
  { healthcheck }: ComposeService,
  refuse: (what: string) => Error,
): HealthConfig | undefined {
  if (healthcheck === undefined) return undefined;
  if (healthcheck.disable) {
    if (healthcheck.test !== undefined) throw refuse("test and disable can't be set at the same time");
    return { Test: ['NONE'] };
  }
  return {
    Test: healthcheck.test ?? [],
    Interval: healthcheck.interval ?? 0,
    Timeout: healthcheck.timeout ?? 0,
    StartPeriod: healthcheck.start_period ?? 0,
    StartInterval: healthcheck.start_interval ?? 0,
    Retries: healthcheck.retries ?? 0,
  };
}
