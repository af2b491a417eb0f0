import assert from 'node:assert/strict';
import { generateKeyPairSync } from 'node:crypto';
import { readGitCredentials } from '../../../../src/features/git-deploy/api/credentials.js';
import { parseGitLocation } from '../../../../src/features/git-deploy/location.js';
import { resolveSubmoduleURL } from '../../../../src/features/git-deploy/program/checkout.js';

describe('the location of a project in git', () => {
  for (const [text, URL, Ref = '', Directory = '', login = ''] of [
    [' https://example.com/team/shop.git\r\n', 'https://example.com/team/shop.git'],
    ['git@example.com:team/shop.git#release/2:apps/web/', 'git@example.com:team/shop.git', 'release/2', 'apps/web'],
    ['ssh://git@[2001:db8::1]:2222/shop#:./web', 'ssh://git@[2001:db8::1]:2222/shop', '', 'web'],
    ['https://example.com/shop#main:apps\\web', 'https://example.com/shop', 'main', 'apps/web'],
    ['https://me:a%40b@example.com/shop#v1:/', 'https://example.com/shop', 'v1', '', 'me:a@b'],
  ])
    it(`is read: ${text!.trim()}`, () => assert.deepEqual(parseGitLocation(text!), { URL, Ref, Directory, login }));

  it("is refused if it names the node's files, a program or an option", () => {
    const urls = [
      '/srv/shop',
      './shop',
      'file:///srv/shop',
      'ext::sh -c id',
      'ext::id',
      'ssh://-oProxyCommand=id/x',
      '-u@host:x',
      'host:-x',
      'https://host:443443/shop',
      'https://10.0.0.256/shop',
    ];
    for (const url of urls) assert.throws(() => parseGitLocation(url), /the repository must be a URL/, url);
    for (const ref of ['--upload-pack=id', '+main', 'a b'])
      assert.throws(() => parseGitLocation(`host:shop#${ref}`), /is not a branch/);
    assert.throws(() => parseGitLocation('host:shop#main:a/../..'), /not a relative path within the repository/);
  });

  it('is the base of relative URLs of submodules', () => {
    for (const [parent, expected] of [
      ['https://example.com/team/shop.git/', 'https://example.com/team/library.git'],
      ['git@example.com:team/shop.git', 'git@example.com:team/library.git'],
      ['git@example.com:shop.git', 'git@example.com:library.git'],
      ['git@[2001:db8::1]:/srv/shop', 'git@[2001:db8::1]:/srv/library.git'],
    ])
      assert.equal(resolveSubmoduleURL(parent!, '../library.git'), expected);
  });
});

describe('the credentials of a git repository', () => {
  const keyWith = (options = {}) =>
    generateKeyPairSync('ed25519')
      .privateKey.export({ type: 'pkcs8', format: 'pem', ...options })
      .toString();

  it('are a token with or without a user, or a key however it was saved', () => {
    assert.equal(readGitCredentials('https://host/shop', ' abc\r\n', '').Login, 'x-access-token:abc');
    assert.equal(readGitCredentials('https://host/shop', 'abc', 'me').Login, 'me:abc');
    const key = keyWith();
    assert.equal(readGitCredentials('host:shop', `  ${key.replaceAll('\n', ' \r\n')}`, '').SSHKey, key);
  });

  it('have the user name that Bitbucket needs for the kind of token', () => {
    for (const [token, userOfURL, user] of [
      ['ATCTT3x', '', 'x-token-auth'],
      ['ATCTT3x', 'me', 'x-token-auth'],
      ['ATATT3x', '', 'x-bitbucket-api-token-auth'],
      ['ATATT3x', 'me', 'me'],
      ['oauth', '', 'x-token-auth'],
    ] as const)
      assert.equal(
        readGitCredentials('https://bitbucket.org/team/shop.git', token, userOfURL).Login,
        `${user}:${token}`,
      );
  });

  it('are refused with the cause if they cannot work, or would be sent in clear text', () => {
    for (const [url, text, cause] of [
      ['host:shop', 'ssh-ed25519 AAAA me', /must be a private key/],
      ['host:shop', keyWith({ cipher: 'aes-256-cbc', passphrase: 'open' }), /has a passphrase/],
      ['https://host/shop', keyWith(), /needs an SSH URL/],
      ['https://host/shop', 'me\nabc', /must be one line/],
      ['http://host/shop', 'abc', /only over HTTPS or SSH/],
    ] as const)
      assert.throws(() => readGitCredentials(url, text, ''), cause);
  });
});
