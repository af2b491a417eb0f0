import { complete } from '../../../src/model/encoding/codec.js';
import type {
  Notification,
  NotificationInit,
  NotifiedProblemInit,
  ReceiverSpec,
  ReceiverSpecInit,
} from '../../../src/model/types.js';

export const sampleSigningKey = `whsec_${Buffer.from('a key of at least 24 bytes').toString('base64')}`;

export const sampleReceiver = (Format: string, over: ReceiverSpecInit = {}): ReceiverSpec =>
  complete('ReceiverSpec', {
    Name: 'ops',
    Format,
    URL: 'https://receiver.test/topic',
    SigningKey: Format === 'webhook' ? sampleSigningKey : '',
    ...over,
  });

export const sampleProblem = (over: NotifiedProblemInit = {}): NotifiedProblemInit => ({
  ID: 'service-down:web',
  Code: 'service-down',
  Severity: 'error',
  Message: 'web is down',
  Since: '2026-05-04T12:00:00.000Z',
  ...over,
});

export const sampleMessage = (over: NotificationInit = {}): Notification =>
  complete('Notification', {
    ID: 'message1',
    Time: '2026-05-04T12:00:10.000Z',
    ClusterID: 'cluster000000000000000000',
    ClusterName: 'default',
    Open: over.Begun?.length ?? 0,
    ...over,
  });

/** As long as the leader's messages get, in characters of three bytes. */
export function longestMessage(): Notification {
  const long = '語'.repeat(330);
  const many = Array.from({ length: 20 }, () =>
    sampleProblem({ Message: long, Details: long, Remedy: long, Command: long }),
  );
  return sampleMessage({ ClusterName: long, Begun: many, Over: many, MoreBegun: 180, MoreOver: 80, Open: 200 });
}
