import type { FromNode, RoutesInit } from '../../model/types.js';
import type { Commit } from '../../store/view.js';
import type { DispatcherOptions } from './dispatcher-options.js';
import type { Session } from './sessions/session.js';

/** A feature's line in src/features/dispatcher.ts: the dispatcher creates one when it starts. */
export type DispatcherFeatureClass = new (context: DispatcherContext) => DispatcherFeature;

export type FeatureSession = Pick<Session, 'nodeID' | 'send'>;

export interface DispatcherContext extends Pick<DispatcherOptions, 'store' | 'proposer' | 'clock' | 'log'> {
  sessionOf(nodeID: string): FeatureSession | undefined;
}

/** The managers' counterpart of a `NodeFeature`. */
export interface DispatcherFeature {
  /** The node has been sent its routes and assignments. */
  sessionOpened?(session: FeatureSession): void;
  /** Every message of a node's current session. The node is authenticated; the content is not validated. */
  receive?(session: FeatureSession, message: FromNode): void;
  recordCommit?(commit: Commit): void;
  /** Whether `routesFor` may have something for a session since the last call. */
  takeRoutesChanged?(): boolean;
  /** Its fields of the session's next `Routes`: the changes since the last call, unless `isFull`. Sessions that get the same object share one encoding. */
  routesFor?(session: FeatureSession, options?: { isFull: boolean }): RoutesInit | undefined;
}
