import type { Readable } from 'node:stream';
import type { HeaderList } from '../header-lists.js';

/** A request of a client and the way to answer it, in either version of HTTP. */
export interface ClientRequest {
  readonly version: string;
  readonly method: string;
  readonly target: string;
  readonly authority: string;
  /** By lower-case name. */
  readonly fields: NodeJS.Dict<string | string[]>;
  readonly headers: readonly string[];
  readonly body: Readable | undefined;
  /** The protocol that it asks for, or ''. */
  readonly upgrade: string;
  /** Tells a client that expects it to send its body. */
  invite(): void;
  /** `isLast`: the connection takes no further requests. Throws if the protocol cannot carry the head. */
  sendHead(
    status: number,
    headers: HeaderList,
    how: { isEnd: boolean; isLast: boolean; mayHaveTrailers: boolean },
  ): void;
  /** Sends a head that no part of the body follows yet. */
  flush(): void;
  /** `chunk` is kept until `onSent`, which may never come if the client goes away. */
  send(chunk: Buffer, onSent: () => void): void;
  /** `chunk` is small, and lent until the return. Throws if the protocol cannot carry the trailers. */
  end(chunk: Buffer | undefined, trailers: HeaderList | undefined, onSent: () => void): void;
  /** So that the client sees that the answer is incomplete. */
  cut(): void;
  /** After a 101: what the client sends. */
  readonly tunnel?: Readable;
}
