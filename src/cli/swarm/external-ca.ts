import type { ExternalCA } from '../../model/api-types.js';
import { splitCSV } from '../../model/shell-words.js';
import { type FlagValues, listFlag } from '../base/command-line/flag.js';
import type { CommandContext } from '../base/context.js';
import { readPemFile } from '../base/input-files.js';

/** One --external-ca; `certificateFile` is a path. */
interface ExternalCAOption {
  word: string;
  URL: string;
  Options: Record<string, string>;
  certificateFile: string;
}

export const externalCaFlag = listFlag(
  'external-ca',
  'Specifications of one or more certificate signing endpoints',
  parseExternalCa,
  { kind: 'external-ca' },
);

function parseExternalCa(word: string): ExternalCAOption {
  const found = new Map<string, string>();
  for (const field of splitCSV(word)) {
    const equals = field.indexOf('=');
    if (equals < 0) throw new Error(`invalid field '${field}' must be a key=value pair`);
    found.set(field.slice(0, equals), field.slice(equals + 1));
  }
  const { protocol, url, cacert = '', ...Options } = Object.fromEntries(found);
  if (protocol === undefined) throw new Error('the external-ca option needs a protocol= parameter');
  if (protocol.toLowerCase() !== 'cfssl') throw new Error(`unrecognized external CA protocol ${protocol}`);
  if (url === undefined) throw new Error('the external-ca option needs a url= parameter');
  return { word, URL: url, Options, certificateFile: cacert };
}

/**
 * Reads the external CAs of the command line; undefined when there are none. Without `cacert=`, `rootPEM` is used,
 * as in Docker's client.
 */
export async function readExternalCAs(
  context: CommandContext,
  values: FlagValues,
  rootPEM: string,
): Promise<ExternalCA[] | undefined> {
  const options = values.get(externalCaFlag);
  if (options === undefined) return undefined;
  return await Promise.all(
    options.map(async ({ word, URL, Options, certificateFile }) => {
      const CACert = certificateFile === '' ? rootPEM : await readCertificate(context, word, certificateFile);
      return { Protocol: 'cfssl', URL, Options, CACert };
    }),
  );
}

function readCertificate(context: CommandContext, value: string, path: string): Promise<string> {
  return readPemFile(context, path, {
    flag: externalCaFlag.name,
    value,
    notRead: 'unable to read CA cert for external CA: ',
    notPEM: 'CA cert for external CA must be in PEM format',
  });
}
