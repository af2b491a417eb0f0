import { parseList, parseSize } from '../../labels/label-values.js';
import type { DeviceRate, EngineOptions } from './engine-options.js';

/** A device that the engine looks up in specifications of the Container Device Interface: `vendor.com/class=name`. */
const cdiName = /^[\w.-]+\/[\w.-]+=[\w.:-]+$/;
const permissionsForm = /^(?!.*(.).*\1)[rwm]{1,3}$/;

/** Parses devices as `docker run --device` does: `HOST[:CONTAINER][:PERMISSIONS]`, or the name of a CDI device. */
export function parseDevices(text: string): EngineOptions {
  const items = parseList(text);
  const named = items.filter((item) => cdiName.test(item));
  const devices = items.filter((item) => !cdiName.test(item)).map(parseDevice);
  return {
    HostConfig: {
      ...(devices.length > 0 && { Devices: devices }),
      ...(named.length > 0 && { DeviceRequests: [{ Driver: 'cdi', Count: 0, DeviceIDs: named, Capabilities: [] }] }),
    },
  };
}

function parseDevice(item: string) {
  const [PathOnHost = '', second, third, ...more] = item.split(':');
  const isPermissions = third === undefined && second !== undefined && permissionsForm.test(second);
  const PathInContainer = second === undefined || isPermissions ? PathOnHost : second;
  const CgroupPermissions = (isPermissions ? second : third) ?? 'rwm';
  const isValid =
    PathOnHost.startsWith('/') && PathInContainer.startsWith('/') && permissionsForm.test(CgroupPermissions);
  if (!isValid || more.length > 0) {
    throw new Error(`${JSON.stringify(item)} is not a device; expected /dev/NAME[:/dev/NAME][:rwm]`);
  }
  return { PathOnHost, PathInContainer, CgroupPermissions };
}

/** Device numbers and permissions, as the kernel's device controller takes them. */
export function parseDeviceRules(text: string): string[] {
  const rules = parseList(text);
  const wrong = rules.find((rule) => !/^[acb] (?:\d+|\*):(?:\d+|\*) [rwm]{1,3}$/.test(rule));
  if (wrong !== undefined)
    throw new Error(`${JSON.stringify(wrong)} is not a rule; expected one such as "c 189:* rmw"`);
  return rules;
}

const splitDevice = (item: string): [string, string] => {
  const colon = item.lastIndexOf(':');
  if (!item.startsWith('/') || colon < 0)
    throw new Error(`${JSON.stringify(item)}: expected a device and its value, as /dev/sda:VALUE`);
  return [item.slice(0, colon), item.slice(colon + 1)];
};

export function parseDeviceWeights(text: string): { Path: string; Weight: number }[] {
  return parseList(text).map((item) => {
    const [Path, weight] = splitDevice(item);
    const Weight = Number(weight);
    if (!Number.isInteger(Weight) || Weight < 10 || Weight > 1000)
      throw new Error('expected weights from 10 to 1000, as /dev/sda:200');
    return { Path, Weight };
  });
}

/** Limits for devices, as `/dev/sda:10mb`: bytes, or operations, a second. */
export function parseDeviceRates(text: string): DeviceRate[] {
  return parseList(text).map((item) => {
    const [Path, rate] = splitDevice(item);
    return { Path, Rate: parseSize(rate) };
  });
}
