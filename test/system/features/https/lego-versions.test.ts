import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { generateKeyPairSync } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { type LegoOrder, legoJob } from '../../../../src/features/https/acme/lego/job.js';
import { legoFailure } from '../../../../src/features/https/acme/lego/output.js';
import { packageRoot } from '../../../../src/model/package-root.js';

describe('an order through lego', () => {
  let folder: string;
  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), 'shoal-lego-'));
  });
  afterEach(() => rmSync(folder, { recursive: true }));

  /** Runs the program beside a script that records its calls. */
  async function order(version: string, commands = 'run') {
    const script = `#!/bin/sh
case $1 in
  --version) echo "lego version ${version} linux/amd64" ;;
  --help) printf '   %s  text\\n' ${commands} ;;
  migrate) read answer; echo "$* <$answer" >>calls ;;
  *) echo "$*" >>calls; mkdir certificates; echo chain >certificates/a.crt ;;
esac`;
    writeFileSync(join(folder, 'lego'), script, { mode: 0o755 });
    writeFileSync(join(folder, 'calls'), '');
    const KeyPEM = generateKeyPairSync('ec', { namedCurve: 'P-256' }).privateKey.export({
      format: 'pem',
      type: 'pkcs8',
    });
    const given = {
      signingRequest: Buffer.alloc(1),
      settings: { directory: 'https://ca.test/directory', rootsPEM: [], profile: '' },
      provider: { code: 'exec', variables: {}, files: {}, nameServers: [], checksPropagation: false, delay_ms: 0 },
      account: { URL: 'https://ca.test/1', KeyPEM },
    };
    const program = join(packageRoot(), 'dist/src/features/https/acme/lego/lego-program.js');
    const child = spawn(process.execPath, [program], { cwd: folder, env: { PATH: `${folder}:/usr/bin:/bin` } });
    child.stdin.write(`${JSON.stringify(legoJob(given as unknown as LegoOrder, ''))}\n`);
    return { ...JSON.parse(await text(child.stdout)), calls: readFileSync(join(folder, 'calls'), 'utf8') };
  }

  for (const version of ['4.35.2', 'dev']) {
    it(`gives lego 4 of the version ${version} its flags before the command`, async () => {
      const { chainPEM, calls } = await order(version);
      assert.match(calls, /^--path=\. .* --dns\.disable-cp run --always\S+\n$/);
      assert.equal(chainPEM, 'chain\n');
    });
  }

  for (const version of ['5.5.1', 'v5.0.0+dev-detach', 'dev']) {
    it(`lets lego 5 of the version ${version} migrate the account, and gives it its flags after the command`, async () => {
      const { chainPEM, calls } = await order(version, 'run migrate');
      assert.match(calls, /^migrate --path=\. --account-only <Y\nrun --path=\. .*disable-rns \S+disable-ans\n$/);
      assert.equal(chainPEM, 'chain\n');
    });
  }

  it('is refused with an unknown major version, which gets no call', async () => {
    const { output, calls } = await order('6.0.0');
    assert.match(legoFailure(output, String, 0).message, /the image has lego 6, but only lego 4 and 5 are supported/);
    assert.equal(calls, '');
  });

  it('explains a failed validation in the words of lego 5', () => {
    const output =
      'level=ERROR msg=Error error="obtain certificate: resolver: one or more domains had a problem: [a.test: invalid authorization: acme: error: 403 :: urn:ietf:params:acme:error:unauthorized :: No TXT record]"';
    assert.match(legoFailure(output, String, 0).message, /the CA did not find the TXT record/);
  });
});
