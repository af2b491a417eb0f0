import type * as grpc from '@grpc/grpc-js';
import type { Clock } from '../../model/async/clock.js';
import { messageOf, ShoalError } from '../../model/errors.js';
import { missedHeartbeats_max } from '../../model/node/heartbeats.js';
import type {
  AttachNetworkRequestInit,
  AttachNetworkResponse,
  DispatcherClient,
  FromNodeInit,
  HelloInit,
  NodeReportInit,
  ToNode,
  Welcome,
} from '../../model/types.js';
import { errorFromGRPC } from '../../security/grpc-calls.js';
import { Heartbeats, type HeartbeatsOptions } from './heartbeats.js';

export interface ConnectionAttemptOptions extends Pick<HeartbeatsOptions, 'raftSilence_ms'> {
  address: string;
  connect(address: string): DispatcherClient;
  hello(): Promise<HelloInit>;
  clock: Clock;
  /** How long the manager may take to respond at all. A dead host does not refuse connections, so nothing else would end the attempt. */
  responseTimeout_ms: number;
  /** The manager accepted the node. Its messages follow. */
  onWelcome(welcome: Welcome): void;
  onMessage(message: ToNode): void;
  /** The session ended, or could not be opened. */
  onEnd(reason: ShoalError): void;
}

/** A registration takes one Raft commit. If it takes longer, another manager is tried. */
export const registrationTimeout_ms = 5_000;
const attachTimeout_ms = 20_000; // as Docker
const closeTimeout_ms = 1_000; // lets the manager read what was already sent

/** One session stream to one manager, from Hello to its end. `onEnd` is called at most once, and nothing is called after `close`. */
export class ConnectionAttempt {
  private readonly client: DispatcherClient;
  private readonly stream: grpc.ClientDuplexStream<FromNodeInit, ToNode>;
  private readonly heartbeats: Heartbeats;
  private cancelTimeout = () => {};
  private hasResponded = false;
  private isRegistered = false;
  private isClosed = false;
  /** A report that came before the registration, when Hello may have been sent already. */
  private pendingReport: NodeReportInit | undefined;
  /** `contentOf` Hello. A node that starts reports the same once more, which would be an entry of Raft's log. */
  private helloContent = '';

  constructor(private readonly options: ConnectionAttemptOptions) {
    this.heartbeats = new Heartbeats({
      ...options,
      send: (message) => this.send(message),
      onPeriod: () => this.checkTimeout(),
    });
    this.client = options.connect(options.address);
    this.stream = this.client.Session();
    this.stream.on('metadata', () => this.onResponse());
    this.stream.on('data', (message: ToNode) => this.onMessage(message));
    this.stream.on('error', (error: grpc.ServiceError) =>
      this.end(errorFromGRPC(error, options.address, 'Dispatcher')),
    );
    this.stream.on('end', () => this.end(unavailable('the manager ended the session')));
    options.hello().then(
      (Hello) => {
        this.helloContent = contentOf(Hello);
        if (!this.isClosed) this.stream.write({ Hello: { ...Hello, AnswersRequests: true } });
      },
      (error) => this.end(unavailable(messageOf(error))),
    );
    this.checkTimeout();
  }

  get address(): string {
    return this.options.address;
  }

  /** Messages before the registration are dropped: their content is sent again after the first assignments. */
  send(message: FromNodeInit): void {
    if (!this.isRegistered || this.isClosed) return;
    this.stream.write(message);
    this.heartbeats.recordSent();
  }

  /** Throws `unavailable` without an open session, or if the manager does not respond. */
  attachNetwork(request: AttachNetworkRequestInit): Promise<AttachNetworkResponse> {
    const { clock, address } = this.options;
    return new Promise((resolve, reject) => {
      if (!this.isRegistered || this.isClosed) return reject(unavailable('this node has no session with a manager'));
      const deadline = new Date(clock.now() + attachTimeout_ms);
      this.client.AttachNetwork(request, { deadline }, (failure, response) => {
        if (failure || response === undefined) reject(errorFromGRPC(failure ?? {}, address, 'Dispatcher'));
        else resolve(response);
      });
    });
  }

  /** Sent once the session is open. */
  reportNode(report: NodeReportInit): void {
    if (this.isRegistered) this.send({ NodeReport: report });
    else this.pendingReport = report;
  }

  /** Stops sending and receiving. Messages already sent still arrive: the manager ends the call after reading them. */
  close(): void {
    if (this.isClosed) return;
    this.isClosed = true;
    this.heartbeats.stop();
    this.cancelTimeout();
    this.stream.end();
    let cancel = () => {};
    const cut = () => {
      cancel();
      this.stream.cancel();
      this.client.close();
    };
    if (this.isRegistered) {
      cancel = this.options.clock.after(closeTimeout_ms, cut);
      this.stream.once('end', cut);
      this.stream.once('error', cut);
    } else cut();
  }

  private end(reason: ShoalError): void {
    if (this.isClosed) return;
    this.close();
    this.options.onEnd(reason);
  }

  /** The call has reached the manager. */
  private onResponse(): void {
    if (this.hasResponded || this.isClosed) return;
    this.hasResponded = true;
    this.heartbeats.recordReceived();
    this.checkTimeout();
  }

  private onMessage(message: ToNode): void {
    if (this.isClosed) return;
    this.heartbeats.recordReceived(message);
    if (message.Welcome) this.onWelcome(message.Welcome);
    if (this.isRegistered && !this.isClosed) this.options.onMessage(message);
  }

  private onWelcome(welcome: Welcome): void {
    this.isRegistered = true;
    this.checkTimeout();
    this.options.onWelcome(welcome);
    const NodeReport = this.pendingReport;
    if (NodeReport !== undefined && contentOf(NodeReport) !== this.helloContent) this.send({ NodeReport });
    this.pendingReport = undefined;
  }

  /** How long the manager may be silent in the current state, and the error if it is silent for longer. */
  private get silenceLimit(): { silent_ms_max: number; reason: string } {
    if (this.isRegistered)
      return {
        silent_ms_max: missedHeartbeats_max * this.heartbeats.period_ms,
        reason: 'no heartbeat from the manager',
      };
    if (this.hasResponded)
      return { silent_ms_max: registrationTimeout_ms, reason: 'the manager did not respond to the registration' };
    return { silent_ms_max: this.options.responseTimeout_ms, reason: 'the manager does not respond' };
  }

  /** Ends the session as soon as the manager was silent for too long: the node's tasks may be waiting at another one. */
  private checkTimeout(): void {
    this.cancelTimeout();
    const { silent_ms_max, reason } = this.silenceLimit;
    const left_ms = silent_ms_max - this.heartbeats.silent_ms;
    if (left_ms <= 0) this.end(unavailable(reason));
    // The check in the next period comes in time otherwise, and a timer of its own would wake an idle process.
    else if (left_ms < 1.5 * this.heartbeats.period_ms)
      this.cancelTimeout = this.options.clock.after(left_ms, () => this.checkTimeout());
  }
}

function unavailable(reason: string): ShoalError {
  return new ShoalError('unavailable', reason);
}

/** All that a report has too. */
function contentOf(message: HelloInit & NodeReportInit): string {
  return JSON.stringify({ ...message, Addr: undefined, ClusterAddr: undefined, DataPathAddr: undefined });
}
