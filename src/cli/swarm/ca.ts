import type { Swarm } from '../../model/api-types.js';
import type { CommandSpec } from '../base/command-line/command.js';
import { booleanFlag, type FlagValues } from '../base/command-line/flag.js';
import { CliError } from '../base/errors.js';
import { externalCaFlag } from './external-ca.js';
import { certExpiryFlag, mergeSpec } from './flags.js';
import { waitForRotation } from './rotation-progress.js';
import { caCertFlag, caKeyFlag, readUserCA } from './user-ca.js';

const rotateFlag = booleanFlag(
  'rotate',
  'Rotate the swarm CA - if no certificate or key are provided, new ones will be generated',
);
const detachFlag = booleanFlag('detach', 'Exit immediately instead of waiting for the root rotation to converge', {
  short: 'd',
});
const quietFlag = booleanFlag('quiet', 'Suppress progress output', { short: 'q' });

export const swarmCa: CommandSpec = {
  usage: '[OPTIONS]',
  flags: [caCertFlag, caKeyFlag, rotateFlag, detachFlag, quietFlag, certExpiryFlag, externalCaFlag],
  async run(context, values) {
    const swarm = await context.client.get<Swarm>('/swarm');
    if (!values.get(rotateFlag)) {
      for (const each of [caCertFlag, caKeyFlag, certExpiryFlag, externalCaFlag]) {
        if (values.has(each))
          throw new CliError(`\`--${each.name}\` flag requires the \`--rotate\` flag to update the CA`);
      }
      context.out.write(rootCertificate(swarm));
      return;
    }
    const root = await readUserCA(context, values);
    checkRootFlags(values);
    const spec = await mergeSpec(context, swarm.Spec ?? {}, values, root.SigningCACert);
    await context.client.post('/swarm/update', {
      query: { version: swarm.Version?.Index },
      body: {
        ...spec,
        CAConfig: {
          ...spec.CAConfig,
          ...root,
          // Incrementing the counter requests a generated root.
          ForceRotate: (spec.CAConfig?.ForceRotate ?? 0) + (values.has(caCertFlag) || values.has(caKeyFlag) ? 0 : 1),
        },
      },
    });
    if (values.get(detachFlag)) return;
    const rotated = await waitForRotation(context, values.get(quietFlag) === true);
    if (rotated !== undefined && !values.get(quietFlag)) context.out.write(rootCertificate(rotated));
  },
};

/** Rejects incomplete combinations of flags with Docker's messages. */
function checkRootFlags(values: FlagValues): void {
  if (values.has(externalCaFlag) && !values.has(caCertFlag)) {
    throw new CliError(
      "rotating to an external CA requires the `--ca-cert` flag to specify the external CA's cert - to add an external CA with the current root CA certificate, use the `update` command instead",
    );
  }
  if (values.has(caCertFlag) && !values.has(caKeyFlag) && !values.has(externalCaFlag)) {
    throw new CliError(
      'the --ca-cert flag requires that a --ca-key flag and/or --external-ca flag be provided as well',
    );
  }
}

function rootCertificate(swarm: Swarm): string {
  const root = swarm.TLSInfo?.TrustRoot ?? '';
  if (root === '') throw new CliError('No CA information available');
  return root.endsWith('\n') ? root : `${root}\n`;
}
