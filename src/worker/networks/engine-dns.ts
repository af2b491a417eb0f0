// The DNS settings that an engine gives to containers without their own. Its API does not tell them, so they are read where the engine reads them.

import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { tryParseJSON } from '../../model/text.js';
import { decodeLossy } from '../../model/text-files.js';
import { type ResolverSettings, readResolvConf } from '../../network/dns/resolv-conf.js';

/** A container's own settings come first, then the engine's, then the host's; each of the three lists by itself. */
export interface DnsDefaults {
  engine: ResolverSettings;
  host: ResolverSettings;
}

/** Reads the settings once for each process of the engine, as the engine does. Without a visible one, from its usual file each time. */
export class EngineDns {
  private known: { pid: string; settings: ResolverSettings } | undefined;

  /** `root` is the file system's; tests use another. */
  constructor(private readonly root = '/') {}

  /** Never rejects. */
  async defaults(): Promise<DnsDefaults> {
    return { engine: await this.ofEngine(), host: await readResolvConf(join(this.root, 'etc/resolv.conf')) };
  }

  private async ofEngine(): Promise<ResolverSettings> {
    const { known } = this;
    if (known !== undefined && (await this.isEngine(known.pid))) return known.settings;
    const pid = await this.findEngine();
    const args = pid === undefined ? [] : (await this.read(`proc/${pid}/cmdline`)).split('\0');
    const file = parseConfig(await this.read(flagValues(args, '--config-file').at(-1) ?? 'etc/docker/daemon.json'));
    // Engines refuse to start with a setting in both places.
    const setting = (flag: string, key: string) => [...flagValues(args, flag), ...stringsIn(file[key])];
    const settings = {
      Nameservers: setting('--dns', 'dns').flatMap((list) => list.split(',')),
      Search: setting('--dns-search', 'dns-search'),
      Options: setting('--dns-opt', 'dns-opts'),
    };
    this.known = pid === undefined ? undefined : { pid, settings };
    return settings;
  }

  private async findEngine(): Promise<string | undefined> {
    const processes = await readdir(join(this.root, 'proc')).catch(() => []);
    const usual = (await this.read('run/docker.pid')).trim();
    for (const pid of [usual, ...processes]) if (/^\d+$/.test(pid) && (await this.isEngine(pid))) return pid;
    return undefined;
  }

  /** Not an engine in a container, which has a process id in each namespace, nor a rootless one. */
  private async isEngine(pid: string): Promise<boolean> {
    const status = await this.read(`proc/${pid}/status`);
    return [/^Name:\tdockerd$/m, /^Uid:\t0\t/m, /^NSpid:\t\d+$/m].every((line) => line.test(status));
  }

  private read(path: string): Promise<string> {
    return readFile(join(this.root, path)).then(decodeLossy, () => '');
  }
}

function flagValues(args: readonly string[], flag: string): string[] {
  return args.flatMap((arg, at) => {
    if (arg === flag) return args[at + 1] ?? [];
    return arg.startsWith(`${flag}=`) ? arg.slice(flag.length + 1) : [];
  });
}

/** Empty for a file that is missing, or that the engine cannot have started with. */
function parseConfig(text: string): Record<string, unknown> {
  return { ...(tryParseJSON(text) as object | undefined) };
}

const stringsIn = (value: unknown): string[] =>
  Array.isArray(value) ? value.filter((one) => typeof one === 'string') : [];
