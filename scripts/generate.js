// Makes src/model/generated/ from proto/ (proto-loader's type generator, and the schema as JSON). The directory is not in git.
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import protobuf from 'protobufjs';

process.chdir(join(import.meta.dirname, '..'));
const out = 'src/model/generated';
const stamp = `${out}/.stamp`;
const read = (path) => readFileSync(path, 'utf8');
const runNode = (...args) => execFileSync(process.execPath, args);

const protos = readdirSync('proto')
  .filter((name) => name.endsWith('.proto'))
  .sort();
const inputs = [
  ...protos.map((name) => `proto/${name}`),
  'package.json',
  'scripts/generate.js',
  'scripts/generate-unions.js',
];
const wanted = createHash('sha256').update(inputs.map(read).join('')).digest('hex');
if (existsSync(stamp) && read(stamp) === wanted) process.exit();

rmSync(out, { recursive: true, force: true });
mkdirSync(out, { recursive: true });
runNode(
  'node_modules/@grpc/proto-loader/build/bin/proto-loader-gen-types.js',
  ...['--longs=Number', '--enums=String', '--keepCase', '--defaults', '--arrays', '--objects'],
  ...['--grpcLib=@grpc/grpc-js', '--importFileExtension=.js', '--inputTemplate=%sInit', '--outputTemplate=%s'],
  ...[`--outDir=${out}`, '--includeDirs=proto', '--', ...protos],
);
runNode('scripts/generate-unions.js', out);

const names = readdirSync(`${out}/shoal`)
  .filter((name) => name.endsWith('.ts'))
  .map((name) => basename(name, '.ts'))
  .sort();
const messages = names.filter((name) => /^export interface [A-Za-z0-9]*Init \{/m.test(read(`${out}/shoal/${name}.ts`)));
const index = [
  ...names.map((name) => `export type * from './shoal/${name}.js';`),
  "export type * from './unions.js';",
  'export interface MessageTypes {',
  ...messages.map((name) => `  ${name}: import('./shoal/${name}.js').${name};`),
  '}\n',
];
writeFileSync(`${out}/index.ts`, index.join('\n'));

const root = new protobuf.Root();
root.resolvePath = (_origin, target) => `proto/${target}`;
const schema = JSON.stringify(root.loadSync(protos, { keepCase: true }).lookup('shoal').toJSON().nested);
writeFileSync(`${out}/schema.ts`, `export const schemaJSON: string = ${JSON.stringify(schema)};\n`);
writeFileSync(stamp, wanted);
