import { newKey } from '../../../../model/certificates/pem.js';
import { messageOf } from '../../../../model/errors.js';
import type { AcmeSettings, AcmeSteps } from '../../../../security/certificates/acme-steps.js';
import { withoutFailure } from '../attempts.js';
import type { AcmeAccess } from './access.js';
import { AcmeClient } from './client.js';
import { afterFailure } from './failure.js';
import { takeOrderStep } from './order-steps.js';
import { checkRenewal } from './renewal.js';

export function acmeStepsWith(access: AcmeAccess): AcmeSteps {
  let client: AcmeClient | undefined;
  const clientFor = (settings: AcmeSettings) => {
    if (client?.settings.fingerprint !== settings.fingerprint) client = new AcmeClient(access, settings);
    return client;
  };
  return {
    defaultDirectory: access.defaultDirectory,
    canChangeDNS: access.changeDNS !== undefined,
    async register(account, input) {
      const { directory, email } = input.settings;
      // The key is stored before it is registered, since a binding may be good for one key only.
      if (!account) return { ...withoutFailure, Directory: directory, KeyPEM: newKey(), URL: '', Email: '' };
      try {
        const URL = await clientFor(input.settings).register(account.KeyPEM);
        return { ...account, ...withoutFailure, URL, Email: email };
      } catch (error) {
        return { ...account, ...afterFailure(account, error, input) };
      }
    },
    order: (certificate, input) => takeOrderStep(certificate, { ...input, access, client: clientFor(input.settings) }),
    checkRenewal: async (certificate, { settings, now }) => ({
      change: await checkRenewal(certificate, clientFor(settings), now),
    }),
    // A record that is left behind harms nothing, and must not hold up the next order.
    async removeRecord({ Name, Record }) {
      if (Record) await access.changeDNS?.('cleanup', Record).catch((error) => access.warn(Name, messageOf(error)));
      return { change: { Record: null } };
    },
  };
}
