// biome-ignore-all lint/suspicious/noTemplateCurlyInString: variables of compose files look like those of templates

import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { CommandContext } from '../../../src/cli/base/context.js';
import { differences } from '../../../src/compose/differences.js';
import { type LoadOptions, loadProject } from '../../../src/compose/load.js';
import { surroundingsOf } from '../../../src/features/stacks/cli/surroundings.js';
import { readingCases } from '../../helpers/compose-judge/cases.js';
import { stackName, withFiles } from '../../helpers/compose-judge/judge.js';
import { plainModel } from '../../helpers/compose-judge/models.js';

/** The project as plain data, and what is said about it, without the folder. */
function read(
  files: Record<string, string | Buffer>,
  composeFiles: readonly string[],
  env = {},
  options: LoadOptions = { projectName: stackName },
) {
  return withFiles(files, async (directory) => {
    const said: string[] = [];
    const write = (line: string) => said.push(line.replaceAll(`${directory}/`, '').trimEnd());
    const context = { env, readFile, err: { write } } as unknown as CommandContext;
    const project = await loadProject(
      surroundingsOf(context),
      composeFiles.map((file) => join(directory, file)),
      options,
    );
    project.notes.print(context, project.services);
    const { services, networks, volumes, secrets, configs } = project;
    return { model: plainModel({ services, networks, volumes, secrets, configs }), said };
  });
}

describe('a port that two compose files publish', () => {
  it('has the mode of the later file, however its numbers are written', async () => {
    const file = (port: string) => `services: {web: {image: i, ports: [${port}]}}`;
    for (const earlier of ['"80:80"', '{target: 80, published: 80}', '{target: "80", published: "80"}']) {
      const files = { 'a.yml': file(earlier), 'b.yml': file('{target: 80, published: "80", mode: host}') };
      const { model } = await read(files, ['a.yml', 'b.yml']);
      assert.deepEqual(model.services.web.ports, [{ TargetPort: 80, PublishedPort: 80, PublishMode: 'host' }]);
    }
  });
});

describe('compose files are read as by Docker Compose', () => {
  for (const { what, files, composeFiles, env, expected, note } of readingCases) {
    it(what, async () => {
      const { model, said } = await read(files, composeFiles, env);
      const partOf = (whole: typeof model, path: string) => path.split('/').reduce((part, key) => part?.[key], whole);
      for (const [path, value] of Object.entries(expected))
        assert.deepEqual(partOf(model.services.web, path) ?? partOf(model, path), value, path);
      const notes = said.filter((line) => line.includes('docker stack'));
      assert.deepEqual(
        notes.map((line) => line.replace(/(?:, \d+)+:/, ':')),
        note ? [`${note[1]}: ${differences[note[0]]}`] : [],
      );
    });
  }

  const web = (keys: string) => `services:\n  web:\n    image: i\n    ${keys}\n`;

  it('says what is accepted and has no effect', async () => {
    const files = {
      'a.yml': web(
        'user: !secret a\n    volumes: ["/a:/b:roo,nocopy"]\n    pull_refresh_after: 1h\n    env_file: e.env',
      ),
      'e.env': '\nA="a"b\n',
    };
    const { said } = await read(files, ['a.yml']);
    assert.deepEqual(
      said.map((line) => line.split(/[;,]/)[0]),
      [
        'a.yml:4: the tag !secret has no effect',
        'a.yml:5: the unknown option roo has no effect',
        'a.yml:5: volume options have no effect on a mount of type bind',
        'a.yml:6: pull_refresh_after has no effect without pull_policy: refresh',
        'e.env:2: quotes',
        'e.env:2: the text after the closing quote is not part of the value',
      ],
    );
  });

  it('refuses a port that a later file publishes again, with the remedy', async () => {
    const files = {
      'a.yml': web('ports: ["80:80"]'),
      'b.yml': web('ports: ["80:8080"]'),
      'c.yml': web('ports: !override ["80:8080"]'),
    };
    await assert.rejects(read(files, ['a.yml', 'b.yml']), /80\/tcp is published twice: .*!override.*b\.yml:4\)/);
    assert.equal((await read(files, ['a.yml', 'b.yml', 'c.yml'])).model.services.web.ports.length, 1);
  });

  const inheriting = (own: string, inherited: string) =>
    web(`extends: base\n    ${own}\n  base: {image: i, ${inherited}}`);

  it('refuses an inherited port that is published again, with the remedy', async () => {
    const files = { 'a.yml': inheriting('ports: ["80:8080"]', 'ports: ["80:80"]') };
    await assert.rejects(read(files, ['a.yml']), /80\/tcp is published twice: .*!override.*a\.yml:5\)/);
  });

  it('refuses a path of Windows, and a quote or bracket that is never closed', async () => {
    const refusal = (keys: string) => read({ 'a.yml': web(keys) }, ['a.yml']);
    await assert.rejects(refusal("volumes: ['C:\\data:/data']"), /the nodes run Linux.*a\.yml:4\)/);
    await assert.rejects(refusal('user: "a\n    tty: true'), /yaml: line \d: Missing closing "quote/);
    await assert.rejects(refusal('dns: [a\n    tty: true'), /yaml: line \d/);
  });

  it('takes the project’s name from the file where no stack is named', async () => {
    const { model } = await read(
      { 'a.yml': `name: My.Shop\n${web('user: $COMPOSE_PROJECT_NAME')}` },
      ['a.yml'],
      {},
      {},
    );
    assert.equal(model.services.web.user, 'myshop');
  });

  it('gives the secrets of an included project its variables', async () => {
    const files = { 'a.yml': 'include: [d/i.yml]', 'd/i.yml': 'secrets: {x: {environment: A}}', 'd/.env': 'A=a\n' };
    assert.deepEqual((await read(files, ['a.yml'])).model.secrets.x, { content: 'a' });
  });

  it('accepts comments of env files in another encoding, but no values', async () => {
    const withLatin = (text: string) =>
      read({ 'a.yml': web('env_file: e.env'), 'e.env': Buffer.from(text, 'latin1') }, ['a.yml']);
    assert.deepEqual((await withLatin('# café\nA=1\n')).model.services.web.environment, { A: '1' });
    for (const text of ['\nA=café\n', 'A="\n# café\n"\n'])
      await assert.rejects(withLatin(text), /e\.env:2: invalid UTF-8/);
  });

  it('keeps what Compose refuses and earlier releases accepted', async () => {
    const files = {
      'a.yml': `${web('cpus: 1\n    tmpfs: /a')}secrets: {x: {file: a}}`,
      'b.yml': 'services: {web: {image: "${NO:-}", cpus: "", tmpfs: "/a:size=1k"}}\nsecrets: {x: {environment: A}}',
    };
    const { services, secrets } = (await read(files, ['a.yml', 'b.yml'])).model;
    assert.deepEqual(
      [services.web.image, services.web.cpus, services.web.tmpfs.length, secrets.x],
      ['i', '1', 1, { environment: 'A' }],
    );
  });
});
