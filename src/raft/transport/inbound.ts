import * as grpc from '@grpc/grpc-js';
import type { Logger } from 'winston';
import { messageOf, ShoalError } from '../../model/errors.js';
import { incompatibility, type ManagerBuild } from '../../model/feature-level.js';
import type { Message } from '../core/types.js';
import type { Member } from '../node.js';
import { WireError } from '../wire/bytes.js';
import { decodeFrame, type Hello } from '../wire/frame.js';
import { decodeBatch } from '../wire/message.js';

/** No batch is larger: an entry has at most 16 MiB, and a batch ends once it exceeds 1 MiB. */
const maxBatchBytes = 32 * 1024 * 1024;

export type InboundCall = grpc.ServerReadableStream<Buffer, Buffer>;

export interface InboundHandler {
  /** This member; undefined before `start`. */
  readonly self: Member | undefined;
  readonly log: Logger;
  /** The node id of the caller; undefined: unknown, and any member may use the stream. Throws ShoalError to refuse the call. */
  authorise(call: InboundCall): string | undefined;
  /** See GrpcTransportOptions. */
  build(): ManagerBuild;
  /** Throws ShoalError when the member is known under another node id. */
  opened(from: Member, build: ManagerBuild): void;
  closed(from: Member): void;
  received(from: Member, messages: readonly Message[]): void;
}

/** Serves one stream of a peer: a hello, then batches in chunks. Anything else closes the stream without further effect. */
export function serveInbound(
  handler: InboundHandler,
  call: InboundCall,
  callback: grpc.sendUnaryData<Buffer>,
): () => void {
  let from: Member | undefined;
  let build: ManagerBuild | undefined;
  let checkedLevel: number | undefined;
  let pieces: Uint8Array[] = [];
  let bytes = 0;
  let done = false;

  const finish = (error: { code: grpc.status; details: string } | undefined) => {
    if (done) return;
    done = true;
    pieces = [];
    if (from !== undefined) handler.closed(from);
    if (error === undefined) callback(null, Buffer.alloc(0));
    else callback(error);
  };

  const checkBuild = (theirs: ManagerBuild) => {
    const { level } = handler.build();
    const reason = level === checkedLevel ? undefined : incompatibility(theirs, level);
    if (reason !== undefined) throw new WireError(reason);
    checkedLevel = level;
  };

  const handleHello = (hello: Hello, nodeID: string | undefined) => {
    if (from !== undefined) throw new WireError('a second hello');
    if (handler.self === undefined) throw new ShoalError('unavailable', 'raft has not started yet');
    if (hello.to !== handler.self.id) throw new WireError(`a stream for member ${hello.to} came to ${handler.self.id}`);
    checkBuild(hello.build);
    if (nodeID !== undefined && nodeID !== hello.from.nodeID)
      throw new WireError('the caller claims to be another node');
    handler.opened(hello.from, hello.build);
    from = hello.from;
    build = hello.build;
  };

  const take = (piece: Uint8Array, more: boolean) => {
    if (from === undefined || build === undefined) throw new WireError('a batch before the hello');
    checkBuild(build); // the level may have risen since
    if (more && piece.length === 0) throw new WireError('an empty chunk');
    pieces.push(piece);
    bytes += piece.length;
    if (bytes > maxBatchBytes) throw new WireError(`a batch above the limit of ${maxBatchBytes} bytes`);
    if (more) return;
    const messages = decodeBatch(pieces.length === 1 ? piece : Buffer.concat(pieces, bytes));
    pieces = [];
    bytes = 0;
    for (const message of messages) {
      if (message.from !== from.id) throw new WireError(`member ${from.id} sent a message of member ${message.from}`);
    }
    handler.received(from, messages);
  };

  let nodeID: string | undefined;
  try {
    nodeID = handler.authorise(call);
  } catch (error) {
    finish({ code: grpc.status.PERMISSION_DENIED, details: messageOf(error) });
    return () => {};
  }
  call.on('data', (data: Buffer) => {
    if (done) return;
    try {
      const frame = decodeFrame(data);
      if ('hello' in frame) handleHello(frame.hello, nodeID);
      else take(frame.piece, frame.more);
    } catch (error) {
      const broken = error instanceof WireError;
      if (!broken && !(error instanceof ShoalError)) throw error;
      if (broken)
        handler.log.warn('closed an invalid raft stream', { peer: call.getPeer(), from, reason: messageOf(error) });
      finish({
        code: broken ? grpc.status.INVALID_ARGUMENT : grpc.status.UNAVAILABLE,
        details: messageOf(error),
      });
    }
  });
  call.on('end', () => finish(undefined));
  call.on('cancelled', () => finish({ code: grpc.status.CANCELLED, details: 'cancelled' }));
  call.on('error', () => finish({ code: grpc.status.CANCELLED, details: 'the stream broke' }));
  return () => finish({ code: grpc.status.UNAVAILABLE, details: 'this manager is stopping' });
}
