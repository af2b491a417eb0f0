import { notifiedProblem } from '../../src/features/notifications/delivery/notified-problem.js';
import { receiverRequest } from '../../src/features/notifications/formats/request.js';
import { newProblem } from '../../src/manager/status/judgement.js';
import { complete } from '../../src/model/encoding/codec.js';

/** What a receiver with `--logs=false` gets of problems and of a deployment that have this error. */
export function alertWithoutLogs(error: string): string {
  const Time = new Date(0).toISOString();
  const problems = [{ Message: error }, { Message: 'failed', Details: error }].map((texts) =>
    notifiedProblem(newProblem('service-failed', 'web', { Severity: 'error', Remedy: '', ...texts }), Time),
  );
  const receiver = complete('ReceiverSpec', { Format: 'webhook', URL: 'http://chat.test/' });
  return [{ Begun: problems, Over: problems }, { Deployments: [{ Reason: error }] }]
    .map((content) => receiverRequest(receiver, complete('Notification', { Time, ...content }), 0).body)
    .join();
}
