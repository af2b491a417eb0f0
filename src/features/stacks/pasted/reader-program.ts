import { deployRequestOf } from '../../../compose/convert/plan.js';
import { type PastedStack, planPastedStack } from '../../../compose/pasted.js';
import { stringifyJSON } from '../../../model/encoding/exact-json.js';
import { withExactIntegers } from '../../../model/encoding/int64.js';
import { messageOf } from '../../../model/errors.js';
import { stackServiceName } from '../../../model/service/stack-service-name.js';
import type { ReaderAnswer } from './reader.js';

// Reads one pasted compose file for a daemon (reader.ts). What goes back is limited, as the daemon has to parse it.

/** Some hundred services. One range of ports can be four times that, and takes a manager seconds. */
const request_bytes_max = 1024 * 1024;
const message_max = 2_000;
const warnings_max = 50;

const shortened = (text: string) => (text.length > message_max ? `${text.slice(0, message_max)} …` : text);

async function read(task: PastedStack): Promise<ReaderAnswer> {
  const { plan, keys, warnings } = await planPastedStack(task);
  const Kept = keys.map((key) => stackServiceName(task.stack, key));
  const request = stringifyJSON(withExactIntegers({ ...deployRequestOf(plan), Kept }));
  if (request.length <= request_bytes_max) return { request, warnings: warnings.slice(0, warnings_max).map(shortened) };
  return {
    refusal: `the text expands to ${request.length} bytes, above the limit of ${request_bytes_max}: deploy with "shoal stack deploy"`,
  };
}

process.once('message', async (task: PastedStack) => {
  // All errors are the text's doing, also a stack that overflows or a string that is too long.
  process.send?.(await read(task).catch((thrown) => ({ refusal: shortened(messageOf(thrown)) })));
});
