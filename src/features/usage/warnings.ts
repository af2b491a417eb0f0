import type { NodeReading } from '../../manager/usage/node-reading.js';
import { abbreviatedList, nodeNameByID } from '../../model/node/node-names.js';
import type { Counting } from './counting.js';
import type { RoundSummary } from './round-summary.js';

/** Why figures of the summary's services are unknown or partial. `shown.nodeIDs`: the nodes whose own figures are shown too. */
export function explainMissingUsage(
  summary: RoundSummary,
  shown: { nodeIDs: ReadonlySet<string>; hasRequests: boolean },
): string[] {
  const { view, round, services } = summary;
  const warnings: string[] = [];
  const warn = (names: readonly string[], sentence: (names: string) => string) => {
    if (names.length > 0) warnings.push(sentence(abbreviatedList(names)));
  };
  const nodesWith = (test: (reading: NodeReading, id: string) => unknown) =>
    [...round.nodes].filter(([id, reading]) => test(reading, id)).map(([id]) => nodeNameByID(view, id));
  const servicesWith = (key: keyof Counting) =>
    [...services.values()].filter((one) => one[key]).map(({ name }) => name);
  const showsNodes = shown.nodeIDs.size > 0; // their figures are those of the whole machine
  const tasksIn = ({ tasks }: NodeReading) => [...tasks.values()].filter(({ serviceID }) => services.has(serviceID));

  warn(
    nodesWith(
      (one, id) =>
        !one.report &&
        (shown.nodeIDs.has(id) || (shown.hasRequests && summary.countsRequests(id)) || tasksIn(one).length > 0),
    ),
    (names) => `No data from ${names}: down, or not reachable from this manager.`,
  );
  warn(
    nodesWith((one) => one.report && tasksIn(one).some(({ cpus }) => cpus === undefined)),
    (names) =>
      `Some tasks on ${names} were not measured: they have just started or ended, or their statistics cannot be read.`,
  );
  warn(
    nodesWith(({ report }, id) => report && !report.Disk && shown.nodeIDs.has(id)),
    (names) => `No disk usage from ${names}: Shoal there cannot see the engine's data directory.`,
  );
  warn(
    [...services].filter(([id]) => !showsNodes && summary.hasUnsampledTasks(id)).map(([, { name }]) => name),
    (names) => `Some tasks of ${names} have started after the latest sample.`,
  );
  if (!shown.hasRequests) return warnings;
  warn(
    nodesWith(({ report, traffic }, id) => report && !traffic && summary.countsRequests(id)),
    (names) => `No request counts from ${names}: Shoal there has just started, or cannot read its counters.`,
  );
  warn(
    nodesWith(({ traffic = [] }) => [...traffic].some(([id, { Uncounted }]) => Uncounted > 0 && services.has(id))),
    (names) =>
      `The kernel of ${names} cannot count requests at published ports and virtual IPs. HTTP routes are counted on any kernel.`,
  );
  const uncounted = servicesWith('lacksIngressPorts');
  const advice = ` To count them, at some cost in throughput: shoal service update --count-requests on ${uncounted[0]}`;
  warn(uncounted, (names) => `Requests at the published ports of ${names} are not counted.${advice}`);
  warn(servicesWith('lacksHostPorts'), (names) => `Requests at the host-mode ports of ${names} cannot be counted.`);
  return warnings;
}
