import { readFile } from 'node:fs/promises';
import type { Readable, Writable } from 'node:stream';
import { setTimeout } from 'node:timers/promises';
import { type Clock, systemClock } from '../../model/async/clock.js';
import { chooseEndpoint } from './client/choose-endpoint.js';
import { type Client, createClient } from './client/client.js';
import { localUser } from './client/local-user.js';
import { FlagValues, textFlag } from './command-line/flag.js';

export interface OutputStream extends Writable {
  isTTY?: boolean;
  columns?: number;
}

/** Everything a command may access outside of this process; tests replace it. */
export interface CommandContext {
  readonly out: OutputStream;
  readonly err: OutputStream;
  readonly input: Readable;
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly clock: Clock;
  /** The daemon's API. Connects on first use. */
  readonly client: Client;
  readFile(path: string): Promise<Buffer>;
  /** Waits and keeps the process alive. `cancel` ends the wait early. */
  sleep(delay_ms: number, cancel?: AbortSignal): Promise<void>;
  /** Handles Ctrl-C instead of exiting. Returns a function that removes the handler. */
  onInterrupt(call: () => void): () => void;
  /** Closes the connection to the daemon. */
  close(): void;
}

export const configFlag = textFlag('config', 'Directory with Docker client credentials and contexts', {
  defaultText: '"~/.docker"',
  values: 'directory',
});

const unusedTokenWarning = `Warning: SHOAL_TOKEN is sent only over TLS, so its limits do not apply to this command.
To use it, add "--dashboard-addr ADDRESS:8443" to SHOAL_FLAGS in /etc/default/shoal on a manager, and restart its daemon.
Save the output of "shoal swarm ca" as ca.pem, and connect like this:
  shoal --tlsverify --tlscacert ca.pem -H tcp://ADDRESS:8443 service ls
`;

/** Creates the context of this process. `host` is the value of `-H`. */
export function createContext(host: string | undefined, globalFlags: FlagValues = new FlagValues()): CommandContext {
  const folder = globalFlags.get(configFlag);
  const env = folder ? { ...process.env, DOCKER_CONFIG: folder } : process.env;
  let client: Client | undefined;
  return {
    out: process.stdout,
    err: process.stderr,
    input: process.stdin,
    env,
    clock: systemClock,
    get client() {
      if (client !== undefined) return client;
      const endpoint = chooseEndpoint(host, globalFlags, env);
      client = createClient(endpoint.host, endpoint.tls, {
        accessToken: env.SHOAL_TOKEN,
        user: localUser(env),
        advice: endpoint.advice,
      });
      if (env.SHOAL_TOKEN && !client.authorization?.Authorization) process.stderr.write(unusedTokenWarning);
      return client;
    },
    readFile,
    sleep: (delay_ms, signal) => setTimeout(delay_ms, undefined, { signal }).catch(() => undefined),
    onInterrupt(call) {
      const interrupt = () => {
        client?.noteInterrupt?.();
        call();
      };
      process.on('SIGINT', interrupt);
      return () => process.off('SIGINT', interrupt);
    },
    close: () => client?.close(),
  };
}
