import { type Client, createClient } from '../../../cli/base/client/client.js';
import { readClientTLS } from '../../../cli/base/client/client-tls.js';
import { parseHost } from '../../../cli/base/client/host-address.js';
import { FlagValues } from '../../../cli/base/command-line/flag.js';
import type { CommandContext } from '../../../cli/base/context.js';

/** A Docker Engine that is not the one the command talks to otherwise. */
export interface DockerHost {
  client: Client;
  /** Whether nobody else reads what passes: not with TCP to another machine without TLS. */
  isPrivate: boolean;
  close(): Promise<void>;
}

/** Connects on first use. `certPath`: the folder with ca.pem, cert.pem and key.pem; else Docker's environment variables say it. */
export async function openDockerHost(
  { env }: CommandContext,
  address: string,
  certPath: string | undefined,
): Promise<DockerHost> {
  const target = parseHost(address);
  if ('ssh' in target) {
    const client = createClient(address, undefined, { remoteProgram: 'Docker Engine' });
    return { client, isPrivate: true, close: async () => client.close() };
  }
  const tls = readClientTLS(
    certPath === undefined ? env : { DOCKER_TLS_VERIFY: '1', DOCKER_CERT_PATH: certPath },
    new FlagValues(),
  );
  const client = createClient(address, tls);
  const isLocal = 'socketPath' in target || /^(localhost|127\..*|::1)$/.test(target.host);
  return { client, isPrivate: isLocal || tls !== undefined, close: async () => client.close() };
}
