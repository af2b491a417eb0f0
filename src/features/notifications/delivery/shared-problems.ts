import type { Problem } from '../../../model/status/report.js';
import type { TrackedProblem } from '../../../model/types.js';
import { type Outlook, quiet_ms_max, type Sighting, sightingOf } from './sightings.js';

// Some problems have one ID for all services with the same cause. One that has waited for a node for weeks must not hide that another does now.

export const servicesOf = ({ Facts }: Pick<Problem, 'Facts'>): string[] => Facts.services?.split(',') ?? [];

export const shareID = (code: string, service: string): string => `${code} ${service}`;

/** A problem for each service that has a share in this one. */
export function sharesOf(problem: Problem): Problem[] {
  return servicesOf(problem).map((service) => ({ ...problem, ID: shareID(problem.Code, service), Facts: { service } }));
}

/** The services that the receiver was told of. One that has been rid of the problem for long is news again. */
export function toldServices({ Problem, Services }: TrackedProblem, { shares }: Outlook): string[] {
  return Services.filter((name) => shares.away_ms(shareID(Problem!.Code, name)) < quiet_ms_max);
}

/** The shares in a problem that was told, of services that no message has named. */
export function untoldShares({ Problem, Told, Services }: TrackedProblem, outlook: Outlook): Sighting[] {
  const sighting = sightingOf(outlook, Problem!);
  if (Told === '' || Problem!.Until !== '' || sighting?.away_ms !== 0) return [];
  const told = new Set(Services);
  return servicesOf(sighting.problem)
    .filter((name) => !told.has(name))
    .map((name) => outlook.shares.get(shareID(Problem!.Code, name))!)
    .filter(({ problem }) => !outlook.isMuted(problem));
}
