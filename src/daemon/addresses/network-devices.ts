import { readlinkSync } from 'node:fs';
import { tryReadFile } from '../../model/optional-file.js';

/** Distinguishes the machine's own network devices from those of containers and VPNs. */
export interface NetworkDevices {
  /** Whether the device is hardware, or a virtual machine's stand-in for it; and no bridge, bond, VLAN, tunnel or container's end. */
  isPhysical(device: string): boolean;
  /** The device of the default route. */
  defaultRouteDevice(family: 'IPv4' | 'IPv6'): string | undefined;
}

/** Reads this machine's devices from /sys and /proc. */
export const systemDevices: NetworkDevices = {
  isPhysical(device) {
    try {
      return !readlinkSync(`/sys/class/net/${device}`).includes('/virtual/');
    } catch {
      return false;
    }
  },
  defaultRouteDevice(family) {
    const file = family === 'IPv4' ? '/proc/net/route' : '/proc/net/ipv6_route';
    return parseDefaultRouteDevice(tryReadFile(file) ?? '', family);
  },
};

/** Where the fields are, by family: destination, prefix or mask, metric, its base, flags, device. */
const columns = {
  IPv4: { destination: 1, mask: 7, metric: 6, base: 10, flags: 3, device: 0 },
  IPv6: { destination: 0, mask: 1, metric: 5, base: 16, flags: 8, device: 9 },
} as const;
/** RTF_UP and RTF_REJECT of linux/route.h. */
const isUp = 0x1;
const isRejecting = 0x200;

/** The device of the default route with the lowest metric in the text of /proc/net/route or /proc/net/ipv6_route. */
export function parseDefaultRouteDevice(text: string, family: 'IPv4' | 'IPv6'): string | undefined {
  const at = columns[family];
  let best: { device: string; metric: number } | undefined;
  for (const line of text.split('\n')) {
    const fields = line.trim().split(/\s+/);
    if (!/^0+$/.test(fields[at.destination] ?? '') || !/^0+$/.test(fields[at.mask] ?? '')) continue;
    const flags = Number.parseInt(fields[at.flags]!, 16);
    const metric = Number.parseInt(fields[at.metric]!, at.base);
    if ((flags & isUp) === 0 || (flags & isRejecting) !== 0) continue;
    if (best === undefined || metric < best.metric) best = { device: fields[at.device]!, metric };
  }
  return best?.device;
}
