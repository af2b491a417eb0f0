import { randomBytes } from 'node:crypto';
import { createReadStream, createWriteStream } from 'node:fs';
import { open, realpath, rename, rm, stat } from 'node:fs/promises';
import type { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { notTextMessage, weakLineMessage } from '../../model/backup-passphrase.js';
import { decodeText, fileErrorMessage } from '../../model/text-files.js';
import type { CommandSpec } from '../base/command-line/command.js';
import { type FlagValues, textFlag } from '../base/command-line/flag.js';
import type { CommandContext } from '../base/context.js';
import { CliError } from '../base/errors.js';
import { printWarnings } from '../base/output/warnings.js';
import { isTerminal, readSecrets } from '../base/prompt.js';
import { advertiseFlag, dataPathFlag, defaultListenAddress, listenFlag, withPort } from './flags.js';

export const passphraseFlag = textFlag(
  'passphrase-file',
  'File with the passphrase in its first line (default: $SHOAL_BACKUP_PASSPHRASE, or a prompt)',
  { kind: 'file', values: 'file' },
);

interface Content {
  CreatedAt: string;
  Version: string;
  Services: number;
  Networks: number;
  Secrets: number;
  Configs: number;
  Nodes: number;
  Warnings?: string[];
}

export const backUpToFile: CommandSpec = {
  usage: '[OPTIONS] FILE',
  flags: [passphraseFlag],
  async run(context, values, [name = '']) {
    await checkBackupFile(name);
    const passphrase = await readPassphrase(context, values, { isNew: true });
    const request = { method: 'POST', body: { Passphrase: passphrase } };
    await saveBackup(context, name, passphrase, () => context.client.stream('/shoal/backup', request));
  },
};

/** Throws `CliError` unless a backup can take the file's place: a device would be replaced by it. */
export async function checkBackupFile(name: string): Promise<void> {
  await checkRegular(await realpath(name).catch(() => name), { mayBeMissing: true });
}

/** Writes a backup that the daemon sends, and puts it in the place of the file once the daemon has opened it again. */
export async function saveBackup(
  context: CommandContext,
  name: string,
  passphrase: string,
  request: () => Promise<Readable>,
): Promise<void> {
  const file = await realpath(name).catch(() => name);
  const draft = `${file}.${randomBytes(4).toString('hex')}.part`; // of this command alone: another one may write the same backup
  const interruption = new AbortController();
  const release = context.onInterrupt(() => interruption.abort());
  try {
    const { signal } = interruption;
    await pipeline(await request(), createWriteStream(draft, { mode: 0o600, flags: 'wx', flush: true }), { signal });
    const content = await check(context, draft, passphrase);
    signal.throwIfAborted();
    await rename(draft, file);
    await syncFolderOf(file);
    context.out.write(`${name}: ${describe(content)}\n`);
  } catch (thrown) {
    await rm(draft, { force: true });
    if (interruption.signal.aborted) throw new CliError('interrupted: no backup was made', { exitCode: 130 });
    throw thrown instanceof CliError ? thrown : new CliError(fileErrorMessage(name, thrown), { cause: thrown });
  } finally {
    release();
  }
}

async function checkRegular(file: string, { mayBeMissing }: { mayBeMissing: boolean }): Promise<void> {
  const found = await stat(file).catch((thrown: NodeJS.ErrnoException) => {
    if (mayBeMissing && thrown.code === 'ENOENT') return undefined;
    throw new CliError(fileErrorMessage(file, thrown), { cause: thrown });
  });
  if (found?.isDirectory()) throw new CliError(fileErrorMessage(file, { code: 'EISDIR' }));
  if (found?.isFile() === false) throw new CliError(`${file} is not a regular file`);
}

/** Has the daemon open the file as a restore would. */
function check(context: CommandContext, file: string, passphrase: string): Promise<Content> {
  return context.client.post<Content>('/shoal/backup/check', {
    headers: passphraseHeader(passphrase),
    upload: createReadStream(file),
  });
}

export const restoreFromFile: CommandSpec = {
  usage: '[OPTIONS] FILE',
  flags: [passphraseFlag, listenFlag, advertiseFlag, dataPathFlag],
  async run(context, values, [file = '']) {
    await checkRegular(file, { mayBeMissing: false }); // it is read twice
    const passphrase = await readPassphrase(context, values, { isNew: false });
    const content = await check(context, file, passphrase);
    const id = await context.client.post<string>('/shoal/restore', {
      headers: passphraseHeader(passphrase),
      query: {
        listenAddr: withPort(values.get(listenFlag) ?? defaultListenAddress),
        advertiseAddr: values.get(advertiseFlag) ?? '',
        dataPathAddr: values.get(dataPathFlag) ?? '',
      },
      upload: createReadStream(file),
    });
    context.out.write(
      `Swarm restored: current node (${id}) is now its only manager.\n` +
        `${describe(content)}\n\n` +
        'Workers that are still running reconnect automatically. To add managers, run `shoal swarm join-token manager`.\n' +
        'The file contains no volume data: `shoal status` shows how to restore the volumes of lost nodes.\n' +
        'Restore them before you remove the nodes with `shoal node rm`.\n',
    );
    printWarnings(context, content);
  },
};

function describe({ CreatedAt, Services, Networks, Secrets, Configs, Nodes }: Content): string {
  const counts = Object.entries({ Services, Networks, Secrets, Configs, Nodes });
  return `state of ${CreatedAt}: ${counts.map(([name, count]) => `${count} ${name.toLowerCase()}`).join(', ')}`;
}

const passphraseHeader = (passphrase: string) => ({
  'X-Shoal-Passphrase': Buffer.from(passphrase, 'utf8').toString('base64'),
});

async function syncFolderOf(file: string): Promise<void> {
  const folder = await open(file.includes('/') ? file.replace(/\/[^/]*$/, '/') : '.');
  await folder.sync().finally(() => folder.close());
}

/** From the file, the environment or a prompt. `isNew`: at a terminal it is asked for twice. */
export async function readPassphrase(
  context: CommandContext,
  values: FlagValues,
  { isNew }: { isNew: boolean },
): Promise<string> {
  const file = values.get(passphraseFlag);
  if (file !== undefined) {
    const content = await context.readFile(file).catch((thrown: unknown) => {
      throw new CliError(fileErrorMessage(file, thrown), { cause: thrown });
    });
    const line = firstLineOf(content, file);
    const weakness = isNew ? weakLineMessage(line, file) : undefined; // a backup that has it must still open
    if (weakness !== undefined) throw new CliError(weakness);
    return checked(line, file);
  }
  const fromEnvironment = context.env.SHOAL_BACKUP_PASSPHRASE;
  if (fromEnvironment) return fromEnvironment;
  const mustRepeat = isNew && isTerminal(context.input);
  const questions = ['Passphrase: ', ...(mustRepeat ? ['Again: '] : [])];
  const [passphrase = '', again = passphrase] = await readSecrets(context.input, context.err, questions);
  if (again !== passphrase) throw new CliError('the passphrases differ');
  return checked(passphrase, 'the passphrase');
}

function firstLineOf(content: Uint8Array, file: string): string {
  try {
    return decodeText(content, file).split(/\r?\n/)[0] ?? '';
  } catch {
    throw new CliError(notTextMessage(file));
  }
}

function checked(passphrase: string, where: string): string {
  if (passphrase === '') throw new CliError(`${where} is empty`);
  return passphrase;
}
