import type { WebRequest } from '../../../model/web-request.js';

/** The part of a request that depends on the receiver's format. */
export type MessageContent = Pick<WebRequest, 'method' | 'headers' | 'body'>;
