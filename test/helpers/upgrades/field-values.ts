import { readFileSync } from 'node:fs';
import type protobuf from 'protobufjs';
import { messageType } from '../../../src/model/encoding/codec.js';
import { objectKinds } from '../../../src/store/kinds.js';
import { decodeTransaction } from '../../../src/store/transaction-codec.js';
import {
  fixtureOf,
  loadBackup,
  loadStore,
  newFieldsFileOf,
  oldDefaultsBackupFile,
  type RecordedVersion,
  rareEntryFile,
  readEntries,
} from './stored-state.js';

/** The fields that came with the release's feature level, and have no value anywhere in its fixture, as `MESSAGE.FIELD`. */
export async function fieldsWithoutValue(release: RecordedVersion): Promise<string[]> {
  const found = new Set<string>();
  const stores = [await loadStore(fixtureOf(release), 'snapshot')];
  const entries = (await readEntries(fixtureOf(release))).map(({ data }) => data);
  if (release.featureLevel === 6) {
    stores.push(await loadBackup(oldDefaultsBackupFile));
    entries.push(readFileSync(rareEntryFile));
  }
  for (const entry of entries) addFields(found, messageType('Transaction'), decodeTransaction(entry));
  for (const store of stores) {
    for (const kind of objectKinds)
      for (const object of store.list(kind)) addFields(found, messageType('SnapshotRecord'), { [kind]: object });
  }
  const fields = readFileSync(newFieldsFileOf(release), 'utf8').trimEnd().split('\n');
  return fields.filter((name) => !found.has(name));
}

function addFields(found: Set<string>, type: protobuf.Type, message: object): void {
  for (const { name, repeated, map, resolvedType } of type.fieldsArray) {
    const value = (message as Record<string, object | undefined>)[name];
    const values: object[] = !value ? [] : repeated || map ? Object.values(value) : [value];
    if (values.length > 0) found.add(`${type.name}.${name}`);
    if (resolvedType) for (const one of values) addFields(found, resolvedType as protobuf.Type, one);
  }
}
