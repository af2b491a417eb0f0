import type { Service } from '../types.js';

// The leader writes a service again and again while it scales it or counts the requests to its canaries. A user's change must not fail for that.

/** The service as it is to be stored by such a write, whose transaction has the time `At`. */
export function asBackgroundWrite(service: Service, At: string): Service {
  return { ...service, BackgroundWrites: { At, BaseVersion: oldestValidVersion(service) } };
}

/** Whether a client that read this version has missed nothing but background writes. */
export function isUpToDate(service: Service, version: number): boolean {
  return version >= oldestValidVersion(service) && version <= (service.Version?.Index ?? 0);
}

function oldestValidVersion({ BackgroundWrites, UpdatedAt, Version }: Service): number {
  return BackgroundWrites?.At === UpdatedAt ? BackgroundWrites.BaseVersion : (Version?.Index ?? 0);
}
