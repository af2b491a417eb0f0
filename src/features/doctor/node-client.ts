import { type NodeEndpoint, serviceClient } from '../../model/encoding/rpc.js';
import type * as model from '../../model/types.js';
import { callThrough } from '../../security/grpc-calls.js';

/** What a manager asks of a node: see proto/doctor.proto. */
export interface DoctorNode {
  Inspect(request: model.InspectMachineRequest): Promise<model.MachineFacts>;
  ReadClock(): Promise<model.ClockReading>;
  StartCounting(run: model.ProbeRun): Promise<unknown>;
  SendProbes(run: model.ProbeRun): Promise<model.SentProbes>;
  FinishCounting(run: model.ProbeRun): Promise<model.CountedProbes>;
  FindFirewallRule(query: model.FirewallQuery): Promise<model.FirewallObstacle>;
  close?(): void;
}

/** The caller has shorter limits. */
const limits = { timeout_ms: 30_000, connect_ms_max: 30_000 };

/** All calls share one connection, so that no handshake distorts the reading of the clock. */
export function connectDoctorNode({ address, credentials }: NodeEndpoint): DoctorNode {
  const to = { address, client: serviceClient('Doctor', address, credentials) };
  return {
    Inspect: (request) => callThrough('Doctor', 'Inspect', to, request, limits),
    ReadClock: () => callThrough('Doctor', 'ReadClock', to, {}, limits),
    StartCounting: (run) => callThrough('Doctor', 'StartCounting', to, run, limits),
    SendProbes: (run) => callThrough('Doctor', 'SendProbes', to, run, limits),
    FinishCounting: (run) => callThrough('Doctor', 'FinishCounting', to, run, limits),
    FindFirewallRule: (query) => callThrough('Doctor', 'FindFirewallRule', to, query, limits),
    close: () => to.client.close(),
  };
}
