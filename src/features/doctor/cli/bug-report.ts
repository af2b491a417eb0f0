// A report has only what is listed here. It never has specifications, labels, flags, the environment, or the fields of log lines.

import { writeFile } from 'node:fs/promises';
import type { CommandContext } from '../../../cli/base/context.js';
import { CliError } from '../../../cli/base/errors.js';
import { cover } from '../../../model/access/secret-forms.js';
import { concealValue } from '../../../model/access/secret-text.js';
import { timestamp } from '../../../model/async/clock.js';
import { installedBuild } from '../../../model/build.js';
import { messageOf } from '../../../model/errors.js';
import type { StatusReport } from '../../../model/status/report.js';
import { tryParseJSON } from '../../../model/text.js';
import type { Diagnosis } from '../../../model/types.js';
import { readDaemonJournal } from './journal.js';

const logLines_max = 300;

export async function writeBugReport(
  context: CommandContext,
  file: string,
  diagnosis: Diagnosis,
  isLocal: boolean,
): Promise<void> {
  const unavailable = (error: unknown) => `unavailable: ${messageOf(error)}`;
  const [Status, Log] = await Promise.all([
    readStatus(context).catch(unavailable),
    isLocal ? readLog(context).catch(unavailable) : unavailable('the daemon is on another machine'),
  ]);
  // The errors of a daemon that does not start quote its flags.
  const Findings = diagnosis.Findings.map((one) =>
    one.Code.startsWith('daemon-') ? { ...one, Cause: one.Cause.replace(/(?<!\w)["'].*/s, cover) } : one,
  );
  const report = { CreatedAt: timestamp(context.clock), Client: installedBuild(), ...diagnosis, Findings, Status, Log };
  const text = JSON.stringify(report, (_, value) => (typeof value === 'string' ? redact(value) : value), 2);
  await writeFile(file, `${text}\n`, { mode: 0o600 }).catch((error) => {
    throw new CliError(`cannot write the report: ${messageOf(error)}`, { cause: error });
  });
  context.err.write(`Wrote ${file}. It contains hostnames and IP addresses: read it before you publish it.\n`);
}

/** Only the codes of problems: their texts may quote the output of tasks. */
async function readStatus({ client }: CommandContext) {
  const { Summary, Problems } = await client.get<StatusReport>('/shoal/status', { timeout_ms: 5_000 });
  return { Summary, Problems: Problems.map(({ Code }) => Code) };
}

async function readLog({ env }: CommandContext): Promise<string[]> {
  return (await readDaemonJournal(env, logLines_max)).flatMap((line) => {
    const { timestamp: time, level, part = 'daemon', message } = (tryParseJSON(line) ?? {}) as Record<string, unknown>;
    return typeof message === 'string' ? `${time} ${level} [${part}] ${message}` : [];
  });
}

/** For the error messages of other programs: tokens, keys, and all of a URL but its host. */
function redact(text: string): string {
  const withoutURLs = text.replace(/\b((?!unix:)[a-z][a-z0-9]*:\/\/)(?:\S*@)?([^\s/?#]*)\S*/gi, '$1$2');
  return concealValue('', withoutURLs).replace(/\b(?:SWMTKN|SWMKEY|SHLTKN)-\S+|\b(?:0x)?[0-9a-f]{32,}/g, cover);
}
