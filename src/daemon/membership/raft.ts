import type { OpenedRaft } from '../../manager/runtime/manager-runtime.js';
import { noProxy } from '../../model/encoding/rpc.js';
import { newestLevel } from '../../model/feature-level.js';
import type { Runtime } from '../../model/runtime.js';
import { shoalVersion } from '../../model/version.js';
import { nodeDisk } from '../../raft/log/node-disk.js';
import type { RecordCipher } from '../../raft/log/record-cipher.js';
import type { Member } from '../../raft/node.js';
import { initialiseFromState, initialiseLog, startRaft } from '../../raft/start-raft.js';
import { GrpcTransport } from '../../raft/transport/grpc-transport.js';
import type { RaftMemberOptions } from '../dependencies.js';

/** An entry about one task takes a few kilobytes, so each half lasts for thousands. */
const logReserve_bytes = 16 * 1024 ** 2;

/** To be done before a node knows itself as a member of the group: see initialiseLog. */
export async function prepareRaft(directory: string, sealer: RecordCipher): Promise<void> {
  await initialiseLog(await nodeDisk(directory), sealer);
}

/** The log of the only manager of a restored cluster: see initialiseFromState. */
export async function prepareRestoredRaft(
  directory: string,
  sealer: RecordCipher,
  self: Member,
  { index, chunks }: { index: number; chunks: AsyncIterable<Uint8Array> },
): Promise<void> {
  await initialiseFromState(await nodeDisk(directory), self, index, chunks, sealer);
}

/** This manager's membership of the Raft group: its log on disk, its streams on the cluster port, each with the node it is meant for. */
export async function openRaft(
  { self, directory, sealer, isFirst, forceNewCluster, stateMachine, listener, dialer, onFatal }: RaftMemberOptions,
  { clock, random, log, metrics }: Runtime,
  electionTimeout_ms?: number,
): Promise<OpenedRaft> {
  const version = shoalVersion();
  const transport = new GrpcTransport({
    clock,
    random,
    log,
    dial: ({ nodeID }) => ({ credentials: dialer.credentials({ role: 'manager', nodeID }), options: noProxy }),
    authorise: (call) => listener.identityOf(call).nodeID,
    build: () => ({ level: stateMachine.featureLevel, newestLevel, version }),
  });
  listener.addService(transport.definition, transport.handlers);
  try {
    const raft = await startRaft({
      self,
      disk: await nodeDisk(directory),
      cipher: sealer,
      transport,
      stateMachine,
      clock,
      random,
      log,
      metrics,
      ...(isFirst && { bootstrap: [self] }),
      electionTimeout_ms,
      reserveBytes: logReserve_bytes,
      defer: setImmediate,
      isRestart: !isFirst,
      forceNewCluster,
      onFatal,
    });
    return {
      node: raft,
      supportsLevel: (level) => transport.supportsLevel(level),
      close: async () => {
        await raft.stop();
        listener.removeService(transport.definition);
      },
    };
  } catch (error) {
    listener.removeService(transport.definition);
    await transport.stop();
    throw error;
  }
}
