import { addFileReferences } from '../../../compose/convert/files.js';
import type { Project } from '../../../compose/project.js';
import { outOfSequenceText } from '../../../model/errors.js';
import type { CommandContext } from '../../base/context.js';
import { DaemonError } from '../../base/errors.js';
import { getService } from '../../service/requests.js';
import { keepUpdateCounter } from './services.js';
import { refusalOf, requestsOf, type Step, type StepRequest } from './steps.js';

const attempts_max = 5;

interface Answer {
  ID?: string;
  Warnings?: string[] | null;
  /** Of a network. */
  Warning?: string;
}

/** Takes the steps one after the other. Returns the IDs of the file's services. */
export async function carryOut(
  context: CommandContext,
  stack: string,
  project: Project,
  steps: readonly Step[],
): Promise<string[]> {
  const ids: string[] = [];
  for (const step of steps) {
    const { service, action } = step;
    if (service !== undefined && action !== 'none') {
      await addFileReferences(context, stack, project, service.entry, service.spec);
    }
    context.out.write(describeStep(step));
    const answer = await take(context, step);
    const warnings =
      action === 'none' ? step.warnings : (answer?.Warnings ?? (answer?.Warning ? [answer.Warning] : []));
    for (const warning of warnings ?? []) context.err.write(`${warning}\n`);
    if (service !== undefined) ids.push(answer?.ID ?? step.existing?.ID ?? '');
  }
  return ids;
}

function describeStep({ kind, name, action, existing }: Step): string {
  const [removing, creating] = [`Removing ${kind} ${name}\n`, `Creating ${kind} ${name}\n`];
  const ofService = (text: string) => (kind === 'service' ? `${text} (id: ${existing?.ID})\n` : '');
  const texts = {
    create: creating,
    remove: removing,
    replace: `${removing}${creating}`,
    update: ofService(`Updating service ${name}`),
    none: ofService(`Service ${name} is up to date`),
  };
  return texts[action];
}

/** Returns the last answer. A service that another program or the leader has written since the decision is read again: the stack must not stay half done. */
async function take(context: CommandContext, step: Step, attemptsLeft = attempts_max): Promise<Answer | undefined> {
  try {
    let answer: Answer | undefined;
    for (const request of requestsOf(step)) answer = await send(context, request);
    return answer;
  } catch (thrown) {
    if (!(thrown instanceof DaemonError)) throw thrown;
    if (step.action === 'remove' && thrown.status === 404) return undefined;
    const isOvertaken = step.action === 'update' && thrown.answer === outOfSequenceText;
    if (!isOvertaken || step.service === undefined || attemptsLeft <= 1) throw refusalOf(step, thrown);
    const existing = await getService(context, step.existing?.ID ?? '');
    keepUpdateCounter(step.service.spec, existing);
    return take(context, { ...step, existing }, attemptsLeft - 1);
  }
}

function send(
  { client }: CommandContext,
  { method, path, query, body, auth }: StepRequest,
): Promise<Answer | undefined> {
  if (method === 'DELETE') return client.delete(path);
  return client.post(path, { query, body, headers: auth === undefined ? undefined : { 'X-Registry-Auth': auth } });
}
