import { shortID } from '../../base/output/short-id.js';
/** Resolves the IDs in log lines. */
export interface LogNames {
  /** The name of a task, such as `web.1`. */
  task(line: LogLine): { name: string; slot: number } | undefined;
  node(id: string): string | undefined;
}

export interface LogFormat {
  readonly details: boolean;
  readonly taskIDs: boolean;
  readonly truncates: boolean;
  /** Number of digits of the highest slot, to align the messages. */
  readonly slotDigits: number;
}

const labelPrefix = 'com.docker.swarm.';

export interface LogLine {
  readonly time: string;
  readonly taskID: string;
  readonly nodeID: string;
  /** Of a line from a node's archive, whose task the managers may no longer know. */
  readonly slot: string | undefined;
  /** Details of the log driver, without the cluster's own. */
  readonly details: readonly string[];
  readonly message: string;
}

/** Parses a log message of the API (`[time] details text`). Returns undefined for other formats. */
export function parseLogLine(payload: string, timestamps: boolean): LogLine | undefined {
  const parts = (timestamps ? /^(\S+) (\S*) ([\s\S]*)$/ : /^()(\S*) ([\s\S]*)$/).exec(payload);
  if (parts === null) return undefined;
  const [, time = '', detailText = '', message = ''] = parts;
  const details = new Map<string, string>();
  for (const pair of detailText.split(',')) {
    const equals = pair.indexOf('=');
    if (equals > 0) details.set(decode(pair.slice(0, equals)), decode(pair.slice(equals + 1)));
  }
  const taskID = details.get(`${labelPrefix}task.id`);
  const nodeID = details.get(`${labelPrefix}node.id`);
  if (taskID === undefined || nodeID === undefined) return undefined;
  const own = [...details].filter(([key]) => !key.startsWith(labelPrefix)).map(([key, value]) => `${key}=${value}`);
  return { time, taskID, nodeID, slot: details.get(`${labelPrefix}task.slot`), details: own, message };
}

/** Formats a log line: `web.1.abc@host    | text`. */
export function formatLogLine(line: LogLine, names: LogNames, style: LogFormat): string {
  const time = line.time === '' ? '' : `${line.time} `;
  const details = style.details && line.details.length > 0 ? `${line.details.join(',')} ` : '';
  return `${time}${formatSource(line, names, style)}    | ${details}${line.message}`;
}

function formatSource(line: LogLine, names: LogNames, style: LogFormat): string {
  const { taskID, nodeID } = line;
  const short = (id: string) => shortID(id, style.truncates);
  const task = names.task(line);
  const name = task === undefined ? short(taskID) : `${task.name}${style.taskIDs ? `.${short(taskID)}` : ''}`;
  const padding = style.slotDigits - String(task?.slot ?? 0).length;
  return `${name}@${names.node(nodeID) ?? short(nodeID)}${' '.repeat(Math.max(0, padding))}`;
}

function decode(text: string): string {
  try {
    return decodeURIComponent(text.replaceAll('+', ' '));
  } catch {
    return text;
  }
}
