import { createReadStream } from 'node:fs';
import { Readable } from 'node:stream';
import { grantAccessScript } from '../../../cli/base/client/ssh/ssh-dialer.js';
import { formatBytes } from '../../../cli/base/output/units.js';
import type { PackedInstallation } from '../../cluster-upgrade/package/pack.js';
import type { ServerPlan } from '../plan/plan-server.js';
import type { ServerFacts } from '../plan/server-facts.js';
import type { SetupSession } from '../setup-session.js';
import type { RemoteServer } from '../ssh/remote-server.js';
import { requestDiagnosis, requireFitServer } from './doctor-checks.js';
import { aptScript, libatomicScript, unpackedDoctorScript, uploadScript } from './scripts.js';

export interface PlannedServer {
  server: RemoteServer;
  facts: ServerFacts;
  plan: ServerPlan;
  /** Codes of doctor's findings that do not apply to this setup. */
  ignoredFindings: readonly string[];
  /** Where the package comes from, if not from this client. */
  makePackage?: (() => Promise<PackedInstallation>) | undefined;
}

const fixedByPackage = ['daemon-not-running', 'daemon-cannot-start', 'tool-missing'];

/** Carries out the plan. Afterwards the server's daemon is ready to create or join a cluster. */
export async function prepareServer(session: SetupSession, planned: PlannedServer): Promise<void> {
  const { server, plan, ignoredFindings } = planned;
  if (plan.installsShoal) await install(session, planned);
  // Again after an installation: some checks need the engine and nft.
  requireFitServer(server, await requestDiagnosis(server.client), ignoredFindings);
  if (!plan.grantsAccess) return;
  await server.run('add the user to the group docker', grantAccessScript(server.user));
  await server.retireSharedLogin();
}

async function install(session: SetupSession, planned: PlannedServer): Promise<void> {
  const { server, facts, plan, ignoredFindings, makePackage } = planned;
  const { clock } = session.context;
  const onProgress = (text: string) => session.show(server, `${text} …`);
  onProgress('preparing the package');
  const packed = await session.packages.get(facts.architecture, makePackage);
  if (packed.Package.SHA256 !== facts.uploadedSHA256) await upload(session, server, packed);

  await server.run('install the package', libatomicScript, { onProgress });
  onProgress('checking the server');
  const diagnosis = JSON.parse(String(await server.run('run the package', unpackedDoctorScript)));
  const fixedByEngine = plan.installsEngine ? ['engine-unavailable'] : [];
  requireFitServer(server, diagnosis, [...ignoredFindings, ...fixedByPackage, ...fixedByEngine]);

  const began_ms = clock.monotonic();
  await server.run('install the package', aptScript(plan.installsEngine), { onProgress });
  session.show(server, `installed; apt took ${Math.round((clock.monotonic() - began_ms) / 1000)} s`);
}

async function upload({ progress }: SetupSession, server: RemoteServer, { path, Package }: PackedInstallation) {
  const line = { id: server.name, text: `uploading ${formatBytes(Package.Size)} …` };
  progress.show(line);
  async function* read() {
    const file = createReadStream(path);
    for await (const chunk of file) {
      progress.show({ ...line, bar: { at: file.bytesRead, of: Package.Size } });
      yield chunk;
    }
  }
  await server.run('store the package', uploadScript(Package.SHA256), { upload: Readable.from(read()) });
}
