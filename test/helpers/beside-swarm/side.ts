import { basename, dirname } from 'node:path';
import { tryRun, waitFor } from '../../../src/lab/run.js';
import { eventually } from '../eventually.js';
import { api } from '../lab.js';
import { type Line, parseLine } from './scenario.js';

export interface Place {
  name: string;
  address: string;
  /** Of the API that `docker` talks to there. */
  socket: string;
}

/** One of the two clusters that a scenario runs on. */
export interface Side {
  client: string;
  A: Place;
  B: Place;
  /** Where the scenario's files are. */
  directory: string;
  /** Docker's own Swarm mode. */
  isReference?: true;
}

export interface Outcome {
  code: number;
  stdout: string;
  stderr: string;
}

/** An image that both kinds of cluster start at once: the registry of its name refuses at once, so what is on the node is taken. */
export const image = '127.0.0.1:9/web:1';
const patience_ms = 100_000;
/** A command that hangs is ended, and counts with the exit code 124. */
const lineMax_s = 60;
const reaping_ms_max = 5000;
/** The `--task-history-limit` of both clusters. */
const history_tasks = 3;

type ListedTask = { ServiceID: string; Slot?: number; NodeID?: string; DesiredState: string };

/** Runs one line, and waits with it if it is of that kind. */
export async function runLine(side: Side, text: string): Promise<Outcome> {
  const line = parseLine(text);
  if (side.isReference === true && removesServices(line)) await untilTasksAreReaped(side);
  let outcome = await run(side, line);
  const isFinal = () => !isInterrupted(side, outcome) && (line.until === undefined || holds(line.until, outcome));
  if (isFinal()) return outcome;
  await eventually(
    async () => {
      outcome = await run(side, line);
      return isFinal() ? undefined : `${side.A.name}: ${text}: ${outcome.code} ${outcome.stdout}${outcome.stderr}`;
    },
    patience_ms,
    200,
  );
  return outcome;
}

/**
 * Docker's Swarm goes on writing a node or a service after a change of it, and nothing shows when it is done. A command that meets such a write
 * between its read and its update changes nothing, and does not tell how Docker answers it. From Shoal the same answer is a difference.
 */
const isInterrupted = ({ isReference }: Side, { stderr }: Outcome) =>
  isReference === true && stderr.includes('update out of sequence');

const removesServices = ({ words }: Line) => /^(service|stack) rm | --prune/.test(words.join(' '));

/**
 * Docker's engine crashes when it deletes a task at the moment at which the task's service is removed (a nil pointer in SetServiceTasksRemove).
 * It deletes the tasks of a service that was scaled down, and those beyond a slot's history. Some of the latter it keeps, so the wait has a limit.
 */
async function untilTasksAreReaped({ A }: Side): Promise<void> {
  await waitFor(async () => {
    const { status, body } = await api<ListedTask[]>({ apiSocket: A.socket }, 'GET', '/tasks');
    if (status !== 200) return true;
    const slots = body.map((task) => `${task.ServiceID}.${task.Slot ?? task.NodeID}`);
    const isBeyondHistory = slots.some((slot) => slots.filter((other) => other === slot).length > history_tasks);
    return isBeyondHistory || body.some((task) => task.DesiredState === 'remove') ? undefined : true;
  }, reaping_ms_max);
}

/** A number stands for so many lines, nothing for success. */
function holds(until: string, { code, stdout, stderr }: Outcome): boolean {
  if (until === '') return code === 0 && stderr === '';
  if (/^\d+$/.test(until)) return stdout.trim().split('\n').length === Number(until);
  return `${stdout}${stderr}`.includes(until);
}

async function run(side: Side, { words, host }: Line): Promise<Outcome> {
  const args: string[] = [];
  for (const word of words) args.push(...(await filledIn(side, word)));
  return tryRun('timeout', [String(lineMax_s), side.client, ...args], {
    cwd: side.directory,
    env: { DOCKER_HOST: `unix://${side[host].socket}`, DOCKER_API_VERSION: '1.41', DOCKER_CLI_HINTS: 'false' },
  });
}

async function filledIn(side: Side, word: string): Promise<string[]> {
  const inner = /^(.*)\$\(([^)]*)\)$/.exec(word);
  if (inner !== null) {
    const { stdout } = await run(side, parseLine(inner[2]!));
    return [inner[1] + stdout.trim()];
  }
  const values = {
    A: side.A.address,
    B: side.B.address,
    NAME_A: side.A.name,
    NAME_B: side.B.name,
    IMAGE: image,
    RUN: basename(dirname(dirname(side.client))), // what one client left behind is not taken for another's
  };
  return [word.replace(/\{(A|B|NAME_A|NAME_B|IMAGE|RUN)\}/g, (_all, name: keyof typeof values) => values[name])];
}
