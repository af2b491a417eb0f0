import assert from 'node:assert/strict';
import { kindOf, readCredentials } from '../../../../src/features/volume-data/restic/credentials.js';

const keys = 'AWS_ACCESS_KEY_ID=id\nAWS_SECRET_ACCESS_KEY=se/cr+et=\n';
const environment = { AWS_ACCESS_KEY_ID: 'id', AWS_SECRET_ACCESS_KEY: 'se/cr+et=' };
const block = (kind: string) => `-----BEGIN ${kind}-----\nc2VjcmV0\n-----END ${kind}-----`;
const key = block('OPENSSH PRIVATE KEY');
const host = '[nas]:2222 ssh-ed25519 AAAAC3Nza';

describe('the credentials of a repository', () => {
  const read = (kind: 's3' | 'sftp', text: string) => readCredentials(kind, Buffer.from(text));

  it('are read as editors and shells write them', () => {
    const text = `\ufeff# keys\r\nexport AWS_ACCESS_KEY_ID = 'id' # ours\r\n\r\n  AWS_SECRET_ACCESS_KEY="se/cr+et="`;
    assert.deepEqual(read('s3', text), { environment });
    assert.deepEqual(readCredentials('s3', Buffer.from(text, 'utf16le')), { environment });
    assert.deepEqual(readCredentials('s3', Buffer.from(text, 'utf16le').swap16()), { environment });
    const latin = (lines: string) => readCredentials('s3', Buffer.from(`${text.slice(1)}\n${lines}`, 'latin1'));
    assert.deepEqual(latin('# clé'), { environment });
    assert.throws(() => latin('AWS_SESSION_TOKEN=clé'), /AWS_SESSION_TOKEN in the credentials is not valid text/);
  });

  it("are read in AWS's own formats", () => {
    const profile = 'aws_access_key_id = id\naws_secret_access_key = se/cr+et=\noutput = json\n';
    for (const text of [
      `; mine\n[backup]\n${profile}`,
      `[default]\n${profile}[other]\naws_access_key_id = wrong\naws_session_token = wrong`,
      '\ufeffAccess key ID,Secret access key\r\nid,se/cr+et=\r\n',
      'User name;Password;Access key ID;Secret access key\nme;;"id";"se/cr+et="\n;;;',
      '$Env:AWS_ACCESS_KEY_ID="id"\nSET AWS_SECRET_ACCESS_KEY=se/cr+et=',
    ])
      assert.deepEqual(read('s3', text), { environment }, text);
    for (const text of [
      `${keys}AWS_DEFAULT_REGION=eu`,
      `${keys}AWS_REGION=eu\nAWS_DEFAULT_REGION=us`,
      `[a]\n${profile}[profile a]\nregion=eu\nPATH=x`,
    ])
      assert.deepEqual(read('s3', text), { environment: { ...environment, AWS_DEFAULT_REGION: 'eu' } });
    assert.throws(() => read('s3', `[a]\n${profile}[b]\n${profile}`), /several profiles/);
    assert.throws(() => read('s3', 'Access key ID,Secret access key\na,b\nc,d'), /one row/);
  });

  it('may have the certificates of private authorities', () => {
    const one = block('CERTIFICATE');
    assert.deepEqual(read('s3', `${one}\n${keys}${one}`), { environment, certificates: `${one}\n${one}` });
  });

  it('set no variable that names a command or a file, and no message quotes them', () => {
    for (const line of [
      'RESTIC_PASSWORD_COMMAND=hidden',
      'PATH=hidden',
      'AWS_SHARED_CREDENTIALS_FILE=hidden',
      'hidden=',
    ])
      assert.throws(() => read('s3', `${block('CERTIFICATE')}\n${keys}${line}`), /^(?!.*hidden).*line 6 /);
  });

  it("must have keys for S3, without which restic would look for the machine's", () => {
    assert.throws(() => read('s3', ''), /AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY/);
    assert.throws(() => read('s3', 'AWS_ACCESS_KEY_ID=id\nAWS_SECRET_ACCESS_KEY=""'), /for AWS_SECRET_ACCESS_KEY/);
  });

  it("must have a key and the server's keys for SFTP, in any order", () => {
    const ssh = { key: `${key}\n`, knownHosts: `${host}\n` };
    assert.deepEqual(read('sftp', `# nas:2222 SSH-2.0\n${host}\n${key}`.replaceAll('\n', '\r\n')), { ssh });
    assert.deepEqual(read('sftp', `${key}\n${host}`), { ssh });
    assert.deepEqual(read('sftp', `${key}\n${host}`.replaceAll('\n', ' \t\n')), { ssh });
    for (const text of ['', key, host]) assert.throws(() => read('sftp', text), /ssh-keyscan/);
    assert.throws(() => read('sftp', `${key}\nssh-ed25519 AAAAC3Nza me@laptop`), /line 4 /);
  });
});

describe('the location of a repository', () => {
  it('is a folder, SFTP or S3', () => {
    const kinds = ['/srv/b', 'sftp:me@nas:/b', 'sftp:nas:b', 'sftp://me@[fd00::1]:22//b', 's3:https://s3.test/b'].map(
      kindOf,
    );
    assert.deepEqual(kinds, ['folder', 'sftp', 'sftp', 'sftp', 's3']);
  });

  it('has no password, nothing that ssh takes for an option, and no other kind', () => {
    for (const location of ['/', 'b', 'rclone:a:b', 'sftp:-oProxyCommand=x:/b', 'sftp:me@-x:/b', 's3:https://a:b@c/d'])
      assert.throws(() => kindOf(location), /must be/, location);
  });
});
