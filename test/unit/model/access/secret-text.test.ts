import assert from 'node:assert/strict';
import { concealArguments, concealPair, isSecretName } from '../../../../src/model/access/secret-text.js';

const cover = '********';

describe('text with secrets in it', () => {
  const covered: [text: string, shown: string][] = [
    ['DB_PW=hunter2', `DB_PW=${cover}`],
    [
      'JAVA_OPTS=-Xmx1g -Dspring.datasource.password=hunter2 -Dmode=fast',
      `JAVA_OPTS=-Xmx1g -Dspring.datasource.password=${cover} -Dmode=fast`,
    ],
    [
      'ConnectionStrings__Db=Server=db;User Id=web;Password=hunter2 hunter2;Timeout=5',
      `ConnectionStrings__Db=Server=db;User Id=web;Password=${cover};Timeout=5`,
    ],
    ['DB=Password="hunter2;hunter2";Server=db', `DB=Password=${cover};Server=db`],
    ['BLOB=AccountName=a;AccountKey=hunter2==;Suffix=net', `BLOB=AccountName=a;AccountKey=${cover};Suffix=net`],
    ['CONFIG={"db": {"password": "hunter2", "port": 5}}', `CONFIG={"db":{"password":"${cover}","port":5}}`],
    ['CONFIG={"auths":{"reg":{"auth":"hunter2"}}}', `CONFIG={"auths":{"reg":{"auth":"${cover}"}}}`],
    ['ENV=[{"name":"DB_PW","value":"hunter2"}]', `ENV=[{"name":"DB_PW","value":"${cover}"}]`],
    [
      'JDBC=jdbc:postgresql://db/x?user=a&password=hunter2&ssl=1',
      `JDBC=jdbc:postgresql://db/x?user=a&password=${cover}&ssl=1`,
    ],
    ['URL=postgres://web:hunter2@hunter2@db/x', `URL=postgres://web:${cover}@db/x`],
    ['YAML=user: web\npassword: hunter2\nport: 5', `YAML=user: web\npassword: ${cover}\nport: 5`],
    [`curl -H "Authorization: Bearer hunter2" http://web`, `curl -H "Authorization: ${cover}" http://web`],
    [`curl -d '{"token":"hunter2"}' http://web`, `curl -d '{"token":${cover}}' http://web`],
    ['git clone https://ghp_hunter2hunter2@github.com/a/b', `git clone https://${cover}@github.com/a/b`],
  ];
  for (const [text, shown] of covered) {
    it(`is shown as ${JSON.stringify(shown)}`, () => assert.equal(concealPair(text), shown));
  }

  it('is covered in webhook URLs, connection strings and the flags of well-known programs', () => {
    for (const text of [
      'SLACK_WEBHOOK_URL=https://chat.test/hunter',
      'notify --webhook https://chat.test/hunter',
      'TARGET=https://hooks.slack.com/services/T0/B0/hunter',
      'TARGET=https://chat.test/api/webhooks/123/hunter',
      'ERRORS=https://hunter0123456789abc@errors.test/1',
      'DB=app:a/hunter@tcp(db:3306)/app',
      'DB=app:hunter@db:5432/app',
      'DB=postgres://app:a/hunter@db/app',
      'DB=jdbc:oracle:thin:app/hunter@db:1521/app',
      'MAIL=smtp://ann@shop.test:hunter@mail:587',
      'RABBITMQ_ERLANG_COOKIE=hunter',
      'mysqladmin ping -phunter',
      '-h db -phunter2',
      'redis-cli -a hunter ping',
      'sqlcmd -U sa -P hunter',
      'curl -u ann:hunter http://web',
    ])
      assert.doesNotMatch(`${concealPair(text)} ${concealArguments(text.split(' '))}`, /hunter/);
  });

  it('stays as it is without any', () => {
    const plain = [
      'MODE=fast',
      'DB_PASSWORD_FILE=/run/secrets/db',
      'AUTHOR=ann',
      'IMAGE=web:1@sha256:0123',
      'REPOSITORY=sftp:ann@host:/backups',
      'SITE=http://web:8080/@ann',
      'WEBHOOK_RETRIES=3',
      'mkdir -p /data && serve -port 80 -p8080:80',
      'redis-cli -p 6379 ping',
      'Basic authentication failed',
      'CONFIG={ "port": 5,  "host": "db" }',
      'UPSTREAM=http://auth:8080/x',
      'DSN_HOSTS=',
      'db:healthy,auth:started',
      'Server=db;User Id=web;Timeout=5',
      'echo "a b"; exit 1',
    ];
    assert.deepEqual(plain.map(concealPair), plain);
    assert.deepEqual(concealArguments(['--level', 'high', '--password', 'hunter2']), [
      '--level',
      'high',
      '--password',
      cover,
    ]);
  });

  it('has secrets by the names that people give them', () => {
    const names = [
      'dbPassword',
      'DbPasswordHash',
      'API_KEY',
      'apiKey',
      'clientKey',
      'KEY_2',
      'SMTP_PASS',
      'auth',
      'TLS_CERT',
    ];
    assert.deepEqual(
      names.filter((name) => !isSecretName(name)),
      [],
    );
    assert.deepEqual(['MONKEY', 'PASSENGERS', 'author', 'KEY_FILE', 'tier'].filter(isSecretName), []);
  });

  it('is covered as a whole where searching it would take long', () => {
    for (const part of ['\\', '"', 'a.', '"\\']) assert.equal(concealPair(part.repeat(50_000)), cover, part);
    for (const part of ['\\', '"', 'a.', '"\\', 'password="']) assert.ok(concealPair(`X=${part.repeat(1_600)}`));
  });
});
