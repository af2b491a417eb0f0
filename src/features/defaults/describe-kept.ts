import { groupBy } from '../../model/collections.js';
import { abbreviatedList } from '../../model/node/node-names.js';
import type { KeptSetting } from '../../model/types.js';

/** One text for all services that keep a value for the same reason. */
export function describeKept(kept: readonly KeptSetting[]): string[] {
  return Array.from(groupBy(kept, ({ Name, Value, Reason }) => `${Name} ${Value} ${Reason}`).values(), (alike) => {
    const { Name, Value, Service, Reason } = alike[0]!;
    if (Service === '') return `${Name} stays "${Value}". ${Reason}`;
    const services = abbreviatedList(alike.map((one) => one.Service).sort(), 20);
    return `${Name} stays "${Value}" for ${services}. ${Reason} To change it for all services: shoal swarm update --confirm ${Name}`;
  });
}
