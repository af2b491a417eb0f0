import type * as grpc from '@grpc/grpc-js';
import type { Clock } from '../../model/async/clock.js';
import { startDeadline } from '../../model/async/stall-tolerant-clock.js';
import { serviceClient } from '../../model/encoding/rpc.js';
import { ShoalError } from '../../model/errors.js';
import type { ImageData, ImageDescription, ImageLocation, ImageSourceClient } from '../../model/types.js';
import { errorFromGRPC } from '../../security/grpc-calls.js';
import type { Dialer } from '../../security/identity.js';

/** One that waits for its own source is silent too, but not for so long. */
const silenceTimeout_ms = 60_000;
/** The source's engine exports the whole image first. That goes on after this time, and the next call waits for the same export. */
const describeTimeout_ms = 600_000;
/** What may be on its way at a time: enough for 1 Gbit/s at a distance of 60 ms. */
const window_bytes = 8 * 1024 * 1024;

/** Another node, as a source of images. Calls throw ShoalError. */
export class ImagePeer {
  private readonly client: ImageSourceClient;

  constructor(
    private readonly location: ImageLocation,
    dialer: Dialer,
    private readonly clock: Clock,
  ) {
    this.client = serviceClient('ImageSource', location.Addr, dialer.credentials({ nodeID: location.NodeID }), {
      'grpc-node.flow_control_window': window_bytes,
      'grpc.keepalive_time_ms': 10_000,
      'grpc.keepalive_timeout_ms': 10_000,
    });
  }

  get hostname(): string {
    return this.location.Hostname;
  }

  describe(ImageID: string, signal: AbortSignal): Promise<ImageDescription> {
    return new Promise((resolve, reject) => {
      const call = this.client.Describe({ ImageID }, (failure, description) => {
        cancelDeadline();
        signal.removeEventListener('abort', cancel);
        if (failure || description === undefined)
          reject(errorFromGRPC(failure ?? {}, this.location.Addr, 'ImageSource'));
        else resolve(description);
      });
      const cancel = () => call.cancel();
      const cancelDeadline = startDeadline(this.clock, describeTimeout_ms, () => {
        reject(new ShoalError('unavailable', `no description of the image within ${describeTimeout_ms / 1000} s`));
        cancel();
      });
      signal.addEventListener('abort', cancel);
      if (signal.aborted) cancel();
    });
  }

  /** A file of the image from `Offset` on. */
  async *read(ImageID: string, Name: string, Offset: number, signal: AbortSignal): AsyncGenerator<Buffer> {
    const call = this.client.Read({ ImageID, Name, Offset });
    const cancel = () => call.cancel();
    let isSilent = false;
    const limitSilence = () =>
      startDeadline(this.clock, silenceTimeout_ms, () => {
        isSilent = true;
        cancel();
      });
    signal.addEventListener('abort', cancel);
    if (signal.aborted) cancel();
    let cancelDeadline = limitSilence();
    try {
      for await (const { Data } of call as AsyncIterable<ImageData>) {
        cancelDeadline();
        yield Data;
        cancelDeadline = limitSilence();
      }
    } catch (error) {
      if (isSilent)
        throw new ShoalError('unavailable', `${this.hostname} sent nothing for ${silenceTimeout_ms / 1000} s`);
      throw error instanceof ShoalError
        ? error
        : errorFromGRPC(error as grpc.ServiceError, this.location.Addr, 'ImageSource');
    } finally {
      cancelDeadline();
      signal.removeEventListener('abort', cancel);
      cancel();
    }
  }

  close(): void {
    this.client.close();
  }
}
