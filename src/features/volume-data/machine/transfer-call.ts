// Both ends of the call that carries a transfer.
import type * as grpc from '@grpc/grpc-js';
import protobuf from 'protobufjs';
import type { Clock } from '../../../model/async/clock.js';
import { startDeadline } from '../../../model/async/stall-tolerant-clock.js';
import { messageType } from '../../../model/encoding/codec.js';
import { serviceClient, serviceDefinition } from '../../../model/encoding/rpc.js';
import { ShoalError } from '../../../model/errors.js';
import type { VolumeChunk, VolumeChunkInit } from '../../../model/types.js';
import { errorFromGRPC } from '../../../security/grpc-calls.js';
import type { Dialer } from '../../../security/identity.js';
import { ByteChannel, batch_bytes_max } from '../../../worker/helper-containers/byte-channel.js';
import type { TransferRequest } from './volume-machine.js';

export type FillCall = grpc.ServerDuplexStream<VolumeChunk, VolumeChunkInit>;

/** The peer may have to import the copier's image first. */
const readyTimeout_ms = 180_000;

/** The bytes to and from the peer's copier. `ready` rejects if it does not come to run. */
export function callReceiver(
  { workID, copyID, volumes, peer }: TransferRequest,
  dialer: Dialer,
  clock: Clock,
): { channel: ByteChannel; ready: Promise<VolumeChunk> } {
  const client = serviceClient('VolumeTransfer', peer.address, dialer.credentials({ nodeID: peer.nodeID }), {
    'grpc.keepalive_time_ms': 10_000,
    'grpc.keepalive_timeout_ms': 20_000,
    'grpc.enable_retries': 0, // it would keep the messages
  });
  const { path, requestSerialize, responseDeserialize } = serviceDefinition('VolumeTransfer').Fill!;
  const encodeData = dataEncoder();
  const call = client.makeBidiStreamRequest<VolumeChunkInit | readonly Buffer[], VolumeChunk>(
    path,
    (request) => (Array.isArray(request) ? encodeData(request) : requestSerialize(request)),
    responseDeserialize,
  );
  const channel = new ByteChannel({
    write: (pieces, done) => call.write(pieces, () => done()),
    end: () => call.end(),
    pause: () => call.pause(),
    resume: () => call.resume(),
    close: () => {
      call.cancel();
      client.close();
    },
  });
  let failure: ShoalError | undefined;
  call.on('error', (error: grpc.ServiceError) => {
    const { code, message } = errorFromGRPC(error, peer.address, 'VolumeTransfer');
    failure = new ShoalError(code, `${peer.name}: ${message}`, { cause: error });
  });
  call.on('data', ({ Data }: VolumeChunk) => channel.deliver(Data));
  call.on('end', () => channel.conclude(failure));
  call.write({ Fill: { WorkID: workID, CopyID: copyID, Volumes: [...volumes] } });

  const silence = `${peer.name} did not start its copier within ${readyTimeout_ms / 1000} s`;
  const cancel = startDeadline(clock, readyTimeout_ms, () => channel.destroy(new ShoalError('unavailable', silence)));
  const ready = new Promise<VolumeChunk>((resolve, reject) => {
    const fail = () => reject(channel.errored ?? failure ?? new ShoalError('unavailable', 'the transfer was stopped'));
    call.once('data', resolve).once('end', fail);
    channel.once('close', fail);
  });
  return { channel, ready: ready.finally(cancel) };
}

/** Encodes each VolumeChunk of data in the same buffer: gRPC has copied a message when it asks for the next. */
function dataEncoder(): (pieces: readonly Buffer[]) => Buffer {
  const lengthDelimited = 2;
  const tag = (messageType('VolumeChunk').fields.Data!.id << 3) | lengthDelimited;
  const message = Buffer.alloc(batch_bytes_max + 16);
  return (pieces) => {
    const length = pieces.reduce((sum, piece) => sum + piece.length, 0);
    let at = 0;
    for (const part of [protobuf.Writer.create().uint32(tag).uint32(length).finish(), ...pieces]) {
      message.set(part, at);
      at += part.length;
    }
    return message.subarray(0, at);
  };
}

/** The bytes to and from the sender's node, after the first request. */
export function channelOfCall(call: FillCall): ByteChannel {
  const channel = new ByteChannel({
    write: (pieces, done) => call.write({ Data: Buffer.concat(pieces) }, () => done()),
    end: () => {}, // the call ends with its status
    pause: () => call.pause(),
    resume: () => call.resume(),
    close: () => {},
  });
  call.on('data', ({ Data }: VolumeChunk) => channel.deliver(Data));
  call.on('end', () => channel.conclude());
  return channel;
}
