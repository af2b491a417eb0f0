import { codeOf, messageOf } from '../../model/errors.js';

/** How engines fail on a layer whose files, or whose `link` and `lower` records, are empty or cut short. */
const symptoms =
  /file integrity checksum failed|unexpected EOF|exec format error|error creating overlay mount.*: (?:invalid argument|no such file|too many levels)|(?:readlink|open|stat) \S*\/overlay2\S*: (?:invalid argument|no such file|not a directory)/;

/** Whether an error of the engine may come from damaged files of an image. */
export function suggestsDamage(error: unknown): boolean {
  return codeOf(error) !== 'unavailable' && symptoms.test(messageOf(error));
}
