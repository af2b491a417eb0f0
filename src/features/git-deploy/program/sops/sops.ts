import { decodeLossy } from '../../../../model/text-files.js';
import { decryptDataKey, type Replacer, SopsCipher, type SopsFile, type StackKey } from './cipher.js';
import { parseDotenvFile, parseINIFile } from './line-formats.js';
import { parseTreeFile } from './tree-formats.js';

const mac = /(?:^sops_mac=|^[ \t]*"?mac"?[ \t]*[:=][ \t]*|[,{]"mac":)["']?ENC\[AES256_GCM,/m;

export const isEncryptedBySops = (content: Buffer): boolean => mac.test(decodeLossy(content));

/** What `sops decrypt` prints, and the values that were encrypted. Throws with the end of a sentence about the file. */
export async function decryptSops(
  content: Buffer,
  name: string,
  key: StackKey,
  replace?: Replacer,
): Promise<{ content: Buffer; secrets: string[] }> {
  let failure: unknown;
  for (const form of originalForms(content)) {
    try {
      const file = parseFile(form, name);
      if (!file.metadata.has('mac')) throw new Error('has no valid metadata of SOPS');
      const cipher = new SopsCipher(await decryptDataKey(file.metadata, name, key), file.metadata);
      const plain = file.decrypt(cipher, replace);
      cipher.verify();
      return { content: plain, secrets: cipher.secrets };
    } catch (thrown) {
      failure = thrown;
    }
  }
  throw failure;
}

/** For SOPS, a byte order mark or a carriage return is part of a name or value. But git or an editor may have added it later: the MAC tells. */
function* originalForms(content: Buffer): Generator<Buffer> {
  const decoded = Buffer.from(decodeLossy(content));
  for (const form of decoded.equals(content) ? [content] : [content, decoded]) {
    yield form;
    if (form.includes('\r\n')) yield Buffer.from(form.toString('latin1').replaceAll('\r\n', '\n'), 'latin1');
  }
}

/** By the content, because `--input-type` overrides the name. */
function parseFile(content: Buffer, name: string): SopsFile {
  const text = content.toString();
  if (/^sops_mac=/m.test(text)) return parseDotenvFile(content);
  return /^\[sops\]$/m.test(text) ? parseINIFile(content) : parseTreeFile(text, name);
}
