// Adds the union types of proto/states.proto to the generated types in the given directory, and gives them to the fields with `(values)`.
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import protobuf from 'protobufjs';

const [directory] = process.argv.slice(2);
const files = readdirSync('proto').filter((name) => name.endsWith('.proto'));
const paths = files.map((name) => join('proto', name));
const model = new protobuf.Root().loadSync(paths, { keepCase: true }).lookup('shoal');
const unions = Object.fromEntries(
  Object.entries(model.options).map(([option, values]) => [option.slice(1, -1), values.split(' | ')]),
);

function narrowField({ parent, name, options }) {
  const union = options['(values)'];
  if (!(union in unions)) throw new Error(`${parent.name}.${name}: proto/states.proto does not declare ${union}`);
  const type = `import('../unions.js').${union}${options['(or_empty)'] ? " | ''" : ''}`;
  const path = join(directory, 'shoal', `${parent.name}.ts`);
  const source = readFileSync(path, 'utf8');
  const narrowed = source.replace(new RegExp(`('${name}'\\??: )\\(string\\)`, 'g'), `$1(${type})`);
  if (narrowed === source) throw new Error(`${parent.name}.${name}: only a string can have (values)`);
  writeFileSync(path, narrowed);
}

const declarations = [
  `export const valuesOf = ${JSON.stringify(unions, undefined, 2)} as const;`,
  ...Object.entries(unions).map(([name, values]) => `export type ${name} = '${values.join("' | '")}';`),
];
writeFileSync(join(directory, 'unions.ts'), `${declarations.join('\n')}\n`);
for (const field of model.nestedArray.flatMap((message) => message.fieldsArray ?? []))
  if (field.options?.['(values)']) narrowField(field);
