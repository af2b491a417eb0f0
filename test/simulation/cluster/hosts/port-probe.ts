import type { PortProbe, ProbedContainer, SocketEnd } from '../../../../src/worker/readiness/port-probe.js';
import { acceptsClients } from '../../../../src/worker/readiness/port-probe.js';
import type { SimulatedContainer } from '../../../helpers/worker/simulated-container.js';
import type { WatchedEngine } from './engine.js';

/** What the program of a container does after it has run for so long. `status`: of its HTTP responses. */
export type SimulatedServer = (
  container: SimulatedContainer,
  age_ms: number,
) => { listening: SocketEnd[]; redirected?: number[]; status?: number };

export function simulatedPortProbe(engine: WatchedEngine, server: SimulatedServer): PortProbe {
  const stateOf = ({ id }: ProbedContainer) => {
    const container = engine.running().find((one) => one.id === id);
    if (container === undefined) throw new Error('no such process');
    return { redirected: [], status: 200, ...server(container, engine.age_ms(id)) };
  };
  const accepts = async (container: ProbedContainer, port: number) => {
    const { listening, redirected } = stateOf(container);
    return [...redirected, ...listening.filter(acceptsClients).map((one) => one.port)].includes(port);
  };
  return {
    readSockets: async (container) => stateOf(container).listening,
    accepts,
    hasHadClients: () => true,
    async request(container, port) {
      if (await accepts(container, port)) return { status: stateOf(container).status, headers: {} };
      throw Object.assign(new Error('refused'), { code: 'ECONNREFUSED' });
    },
  };
}
