import * as grpc from '@grpc/grpc-js';
import type { Clock } from '../../../model/async/clock.js';
import { timestamp } from '../../../model/async/clock.js';
import { startDeadline } from '../../../model/async/stall-tolerant-clock.js';
import { messageOf, ShoalError } from '../../../model/errors.js';
import type { FromNode, Hello } from '../../../model/types.js';
import { grpcStatusOf } from '../../../security/grpc-calls.js';
import type { IdentityOf } from '../../../security/identity.js';
import type { Proposer, View } from '../../../store/view.js';
import { removalReason } from '../../membership/removal.js';
import { mergeDescription, nodeState } from '../reports/node-state.js';
import { checkNodeBuild } from './node-build.js';
import { validateHello } from './node-input.js';
import { Session, type SessionCall } from './session.js';

const helloTimeout_ms = 5_000;

export interface SessionRegistrationOptions {
  /** Node id of this manager. */
  self: string;
  store: View;
  proposer: Proposer;
  identityOf: IdentityOf;
  clock: Clock;
  /** Throws when this manager accepts no sessions now. */
  checkServing(): void;
  heartbeat_ms(): number;
  /** See RaftLiveness. */
  raftSilence_ms(nodeID: string): number | undefined;
  /** Throws when the session is not accepted. */
  onOpen(session: Session): void;
  onMessage(session: Session, message: FromNode): void;
  /** The stream has ended. Called only after `onOpen`. */
  onClose(session: Session): void;
  /** The stream had ended before the node was registered. */
  onAbandoned(session: Session): void;
}

/** Accepts sessions: waits for Hello, registers the node in the replicated state, and then passes its messages on. */
export class SessionRegistration {
  /** Nodes with a registration in progress: each may have only one Raft entry in flight. */
  private readonly registering = new Set<string>();

  constructor(private readonly options: SessionRegistrationOptions) {}

  accept(call: SessionCall): void {
    const { clock, identityOf, onOpen, onMessage, onClose, onAbandoned } = this.options;
    const { nodeID } = identityOf(call);
    let session: Session | undefined;
    let receivedHello = false;
    let isClosed = false;
    const refuse = (error: unknown) => {
      close();
      call.emit('error', grpcStatusOf(error));
    };
    const cancelDeadline = startDeadline(clock, helloTimeout_ms, () =>
      refuse(new ShoalError('unavailable', `Session: no Hello received within ${helloTimeout_ms / 1000} s`)),
    );
    const close = () => {
      isClosed = true;
      cancelDeadline();
      if (session !== undefined) onClose(session);
      session = undefined;
    };
    const registerSession = async (hello: Hello) => {
      const registered = await this.register(nodeID, hello, call);
      if (isClosed) return onAbandoned(registered);
      onOpen(registered);
      session = registered;
    };
    call.sendMetadata(new grpc.Metadata()); // the node learns that the manager answers, before its registration has gone through Raft
    call.on('error', () => {}); // 'close' follows
    call.on('close', close);
    call.on('end', () => {
      close();
      call.end();
    });
    call.on('data', (message: FromNode) => {
      if (isClosed) return;
      if (session !== undefined) onMessage(session, message);
      if (receivedHello) return; // messages between Hello and Welcome are ignored
      receivedHello = true;
      cancelDeadline();
      if (message.Hello) registerSession(message.Hello).catch(refuse);
      else refuse(new ShoalError('invalid-argument', 'Session: the first message must be Hello'));
    });
  }

  /** Commits the registration. It replaces any older session of the node, on every manager. */
  private async register(nodeID: string, received: Hello, call: SessionCall): Promise<Session> {
    const { store, proposer, clock, self, checkServing, heartbeat_ms, raftSilence_ms } = this.options;
    checkServing();
    const hello = validateHello(received, store.get('Node', self)?.ManagerStatus?.Addr ?? '');
    checkNodeBuild(nodeID, hello);
    if (this.registering.has(nodeID)) {
      throw new ShoalError('overloaded', `node ${nodeID}: another session is already being opened`);
    }
    this.registering.add(nodeID);
    const Status = {
      ...nodeState(hello.EngineError, hello.Disks),
      ...(hello.HasUncheckedTasks && { HasUncheckedTasks: true }),
      Addr: hello.Addr,
      ClusterAddr: hello.ClusterAddr,
      DataPathAddr: hello.DataPathAddr,
      SessionManager: self,
      SessionEpoch: 0, // set by the store
    };
    const Description =
      hello.Description && mergeDescription(hello.Description, store.get('Node', nodeID)?.Description);
    const { index } = await proposer
      .propose({
        Operations: [{ Action: 'observe', Node: { ID: nodeID, Description, Status } }],
        Origin: 'dispatcher',
        Time: timestamp(clock),
      })
      .catch((error) => {
        throw error instanceof ShoalError ? error : new ShoalError('internal', messageOf(error), { cause: error });
      })
      .finally(() => this.registering.delete(nodeID));
    const node = store.get('Node', nodeID);
    if (node === undefined) {
      const removal = removalReason(store, nodeID); // the removal may have been applied here only after the call was authorised
      if (removal !== undefined) throw new ShoalError('node-removed', removal);
      throw new ShoalError('forbidden', `node ${nodeID} is not a member of this cluster`);
    }
    if ((node.Status?.SessionEpoch ?? 0) > index) {
      throw new ShoalError('out-of-sequence', `node ${nodeID} has opened another session`);
    }
    return new Session(nodeID, index, {
      call,
      clock,
      heartbeat_ms: heartbeat_ms(),
      raftSilence_ms: () => raftSilence_ms(nodeID),
    });
  }
}
