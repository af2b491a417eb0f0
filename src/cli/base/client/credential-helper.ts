import { spawn } from 'node:child_process';
import type { CommandContext } from '../context.js';
import { configText } from './docker-config.js';

// The programs `docker-credential-NAME`, which keep logins in a keychain or get them from a cloud. One that fails is reported, and has no logins.

export interface RegistryCredentials {
  username?: string;
  password?: string;
  identitytoken?: string;
  registrytoken?: string;
}

/** What every helper answers for a registry that it does not know. */
const notFound = 'credentials not found in native keychain';
/** In place of a user's name: the secret is an identity token. */
const tokenUser = '<token>';

export async function credentialsFromHelper(
  context: CommandContext,
  name: string,
  key: string,
): Promise<RegistryCredentials> {
  const answer = await askHelper(context, name, 'get', key);
  const [username, secret] = [configText(answer, 'Username'), configText(answer, 'Secret')];
  if (secret === '') return {};
  return username === tokenUser ? { identitytoken: secret } : { username, password: secret };
}

export async function registriesOfHelper(context: CommandContext, name: string): Promise<string[]> {
  return Object.keys((await askHelper(context, name, 'list', '')) ?? {});
}

async function askHelper(context: CommandContext, name: string, action: string, input: string): Promise<unknown> {
  const program = `docker-credential-${name}`;
  const report = (reason: string) => {
    context.err.write(`WARNING: no registry credentials from ${program}${input && ` for ${input}`}: ${reason}\n`);
    return undefined;
  };
  if (/[/\\]/.test(name)) return report('a name must not be a path');
  const { failure, output } = await runHelper(context, program, action, input);
  if (failure !== undefined) return output === notFound ? undefined : report(output || failure);
  try {
    return JSON.parse(output);
  } catch {
    return report('its output is not JSON');
  }
}

function runHelper(
  { env, err }: CommandContext,
  program: string,
  action: string,
  input: string,
): Promise<{ failure: string | undefined; output: string }> {
  return new Promise((resolve) => {
    const options = { env: { ...process.env, ...env } };
    // On Windows a helper may be a batch file, as gcloud's is, which only the shell starts.
    const needsShell = process.platform === 'win32' && /^[\w.-]+$/.test(program);
    const helper = needsShell
      ? spawn(`${program} ${action}`, { ...options, shell: true })
      : spawn(program, [action], options);
    const chunks: Buffer[] = [];
    helper.stdout.on('data', (chunk: Buffer) => chunks.push(chunk));
    helper.stderr.pipe(err, { end: false }); // it may tell the user to sign in
    helper.on('error', (error: NodeJS.ErrnoException) => {
      resolve({ failure: error.code === 'ENOENT' ? 'it is not on the PATH' : error.message, output: '' });
    });
    helper.on('close', (code) => {
      resolve({
        failure: code === 0 ? undefined : `exit code ${code}`,
        output: Buffer.concat(chunks).toString().trim(),
      });
    });
    helper.stdin.on('error', () => {}); // it need not read its input
    helper.stdin.end(input);
  });
}
