import type { LogMessage } from '../../model/encoding/log-parser.js';

/** The engine repeats what was written in the moments after a rotation. */
const remembered_max = 10_000;

/**
 * A filter for a followed log of Engine 20.10, which sends the first lines of a new file twice. It goes by the timestamps that it has seen, not by their order,
 * so that a clock that is set back loses no line.
 */
export function createRepeatFilter(): (message: LogMessage) => boolean {
  let [recent, older] = [new Set<string>(), new Set<string>()];
  let previous: LogMessage | undefined;
  return (message) => {
    const { stream, timestamp, line } = message;
    const key = `${stream}${timestamp}`;
    const sharesTick = previous?.timestamp === timestamp && !previous.line.equals(line); // of a coarse clock
    const isNew = sharesTick || !(recent.has(key) || older.has(key));
    previous = isNew ? message : undefined;
    if (line.at(-1) === 0x0a) recent.add(key); // the parts of a long line may share their timestamp
    if (recent.size >= remembered_max) [recent, older] = [new Set(), recent];
    return isNew;
  };
}
