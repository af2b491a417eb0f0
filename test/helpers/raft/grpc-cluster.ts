import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as grpc from '@grpc/grpc-js';
import winston from 'winston';
import { systemClock } from '../../../src/model/async/clock.js';
import { newestLevel } from '../../../src/model/feature-level.js';
import { systemRandom } from '../../../src/model/random.js';
import { nodeDisk } from '../../../src/raft/log/node-disk.js';
import type { Member, RaftNode, StateMachine } from '../../../src/raft/node.js';
import type { RaftOptions } from '../../../src/raft/options.js';
import { startRaft } from '../../../src/raft/start-raft.js';
import { GrpcTransport } from '../../../src/raft/transport/grpc-transport.js';
import { eventually } from '../eventually.js';

/** A list of texts: what was applied, in order. */
export class ListMachine implements StateMachine {
  items: string[] = [];
  /** How many were asked for. */
  snapshots = 0;

  apply(_index: number, data: Uint8Array): unknown {
    this.items.push(Buffer.from(data).toString());
    return this.items.length;
  }

  async *snapshot(): AsyncIterable<Uint8Array> {
    this.snapshots++;
    const items = [...this.items];
    for (let at = 0; at < items.length; at += 100) yield Buffer.from(JSON.stringify(items.slice(at, at + 100)));
  }

  async restore(_index: number, chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const items: string[] = [];
    for await (const chunk of chunks) items.push(...JSON.parse(Buffer.from(chunk).toString()));
    this.items = items;
  }
}

export const quietLog = winston.createLogger({
  level: process.env.RAFT_LOG ?? 'error',
  transports: [new winston.transports.Console({ stderrLevels: ['error', 'warn', 'info', 'debug'] })],
});

export interface GrpcRaftNode {
  member: Member;
  node: RaftNode;
  machine: ListMachine;
  stop(): Promise<void>;
}

/** What all members say of their build. */
export const build = { level: newestLevel, newestLevel, version: '9.9.9' };

/** A transport on a gRPC server of its own at `address`, without protection: whoever calls is taken for whom it says it is. */
export async function listenForRaft(address: string) {
  const transport = new GrpcTransport({
    clock: systemClock,
    random: systemRandom,
    log: quietLog,
    build: () => build,
    dial: () => ({ credentials: grpc.credentials.createInsecure() }),
    authorise: () => undefined,
  });
  const server = new grpc.Server();
  server.addService(transport.definition, transport.handlers);
  const port = await new Promise<number>((resolve, reject) => {
    server.bindAsync(address, grpc.ServerCredentials.createInsecure(), (error, bound) =>
      error === null ? resolve(bound) : reject(error),
    );
  });
  return { transport, server, port };
}

/** Managers in this process: real disks in a temporary directory, real gRPC on loopback. */
export class GrpcRaftCluster {
  readonly nodes = new Map<number, GrpcRaftNode>();
  private readonly addresses = new Map<number, string>();

  private constructor(private readonly folder: string) {}

  static async create(): Promise<GrpcRaftCluster> {
    return new GrpcRaftCluster(await mkdtemp(join(tmpdir(), 'shoal-raft-')));
  }

  folderOf(id: number): string {
    return join(this.folder, String(id));
  }

  /** Starts a member on the directory that it had before, if any. */
  async start(id: number, options: Partial<RaftOptions> = {}): Promise<GrpcRaftNode> {
    const { transport, server, port } = await listenForRaft(this.addresses.get(id) ?? '127.0.0.1:0');
    this.addresses.set(id, `127.0.0.1:${port}`);
    const member = { id, nodeID: `node-${id}`, address: `127.0.0.1:${port}` };
    const machine = new ListMachine();
    const node = await startRaft({
      self: member,
      disk: await nodeDisk(this.folderOf(id)),
      transport,
      stateMachine: machine,
      clock: systemClock,
      random: systemRandom,
      log: quietLog,
      ...options,
    });
    const stop = async () => {
      await node.stop();
      server.forceShutdown();
      this.nodes.delete(id);
    };
    const real = { member, node, machine, stop };
    this.nodes.set(id, real);
    return real;
  }

  async leader(): Promise<GrpcRaftNode> {
    let leader: GrpcRaftNode | undefined;
    await eventually(() => {
      leader = [...this.nodes.values()].find(({ node }) => {
        const { role, id, term } = node.status();
        return (
          role === 'leader' && [...this.nodes.values()].every((other) => other.node.status().term <= term) && id > 0
        );
      });
      return leader !== undefined;
    }, 'a leader');
    return leader!;
  }

  async destroy(): Promise<void> {
    for (const real of [...this.nodes.values()]) await real.stop();
    await rm(this.folder, { recursive: true, force: true });
  }
}
