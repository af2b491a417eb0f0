import type * as grpc from '@grpc/grpc-js';
import type { LiveTasks, PeerTasksClient, PeerTasksResponse } from '../../model/types.js';

/** After a network partition a new connection works sooner than TCP's retransmissions. */
const unansweredPings_max = 5;

/** `refused`: nothing listens on the peer's cluster port. `busy`: it has reported once, and has too many streams to go on. */
type StreamEnd = 'refused' | 'busy' | 'failed';

export interface TaskStreamEvents {
  onReport(report: LiveTasks): void;
  onEnd(end: StreamEnd): void;
}

/** Receives one peer's reports of its tasks. Nothing is called after `close`. */
export class TaskStream {
  private readonly call: ReturnType<PeerTasksClient['Watch']>;
  private unansweredPings = 0;
  private isClosed = false;

  constructor(
    private readonly client: PeerTasksClient,
    private readonly events: TaskStreamEvents,
  ) {
    this.call = client.Watch();
    this.call.on('data', ({ Live }: PeerTasksResponse) => {
      this.unansweredPings = 0;
      if (Live && !this.isClosed) events.onReport(Live);
    });
    // gRPC has the system's error code only in its text.
    this.call.on('error', ({ details = '' }: grpc.ServiceError) =>
      this.end(details.includes('ECONNREFUSED') ? 'refused' : 'failed'),
    );
    this.call.on('end', () => this.end('busy'));
    this.ping();
  }

  ping(): void {
    if (this.unansweredPings++ === unansweredPings_max) this.end('failed');
    else this.call.write({});
  }

  close(): void {
    this.isClosed = true;
    this.call.cancel();
    this.client.close();
  }

  private end(end: StreamEnd): void {
    if (this.isClosed) return;
    this.close();
    this.events.onEnd(end);
  }
}
