// biome-ignore-all lint/suspicious/noTemplateCurlyInString: variables of compose files look like those of templates
import type { differences } from '../../../src/compose/differences.js';

// Small inputs that Shoal once read in another way than Docker Compose. Unit tests hold Shoal to `expected`; the real programs confirm it.

export interface ReadingCase {
  what: string;
  files: Record<string, string>;
  composeFiles: string[];
  env: Record<string, string>;
  /** Parts of the project, by their keys with `/` between them. Keys that the project lacks are looked for in `services/web`. */
  expected: Record<string, unknown>;
  /** Where `docker stack` reads the files in another way: what is said, and of which line. */
  note?: readonly [keyof typeof differences, string];
}

/** `web` with these keys, which begin in line 4 of the first file, and in line 3 of later ones. What follows `§` is at the top level. */
function fileOf(text: string, at: number): string {
  if (/^(?:services|include|x-|#|$)/.test(text)) return text;
  const [keys = '', sections = ''] = text.split('§');
  const lines = [...(at === 0 ? ['image: i'] : []), ...keys.split('\n')].map((line) => `    ${line}\n`).join('');
  return `${lines.trim() === '' ? '' : `services:\n  web:\n${lines}`}${sections}\n`;
}

function reads(
  what: string,
  texts: string[],
  expected: ReadingCase['expected'],
  more: Partial<ReadingCase> = {},
): ReadingCase {
  const own = Object.fromEntries(texts.map((text, at) => [`${'abc'[at]}.yml`, fileOf(text, at)]));
  const files = { ...own, ...more.files };
  return { what, composeFiles: Object.keys(own), env: { SET: 'set' }, expected, ...more, files };
}

const envFile = (what: string, text: string, environment: object, line?: number) =>
  reads(
    what,
    ['env_file: e.env'],
    { environment },
    { files: { 'e.env': text }, ...(line && { note: ['envFileValue', `e.env:${line}`] }) },
  );
const stored =
  '§secrets: {x: {external: true}, y: {external: true}}\nconfigs: {x: {external: true}, y: {external: true}}';
const volume = 'volumes: ["data:/data"]§volumes:\n  data: ';
const port = (PublishedPort: number, TargetPort: number) => ({
  Protocol: 'tcp',
  TargetPort,
  PublishedPort,
  PublishMode: 'ingress',
});

const variables = [
  reads(
    'the message of a variable may have a hyphen',
    ['user: ${SET:?a-b}'],
    { user: 'set' },
    { note: ['hyphenInMessage', 'a.yml:4'] },
  ),
  reads(
    'an unused default value may have braces',
    ['user: ${SET:-${NO}}'],
    { user: 'set' },
    { note: ['nestedVariable', 'a.yml:4'] },
  ),
  envFile('a value of an env file may begin with #', 'A=#x1\nB=a\t#b\n', { A: '#x1', B: 'a\t#b' }),
  envFile('a comment needs a value and a space before it', 'A=1\nB= #x\nC=c #x\n', { A: '1', B: '#x', C: 'c' }, 2),
  envFile(
    'a backslash escapes only the own kind of quote',
    `A="\\'"\nB='b\\\\'\nC='c'\n`,
    { A: "\\'", B: 'b\\\\', C: 'c' },
    1,
  ),
  envFile('a value in quotes keeps its line ends', 'A="a\r\nb="\r\nB=1\r\n', { A: 'a\r\nb=', B: '1' }, 1),
  envFile('a name in an env file may have any letter', 'größe=1\n', { größe: '1' }),
  envFile('another variable may follow a closing quote', 'A="a" B=b\n', { A: 'a', B: 'b' }, 1),
  reads(
    'an env file may use the variables of environment',
    ['env_file: e.env\nenvironment: {A: a}'],
    { 'environment/B': 'a' },
    { files: { 'e.env': 'B=$A\n' }, note: ['envFileValue', 'e.env:1'] },
  ),
  reads(
    'an env file uses its own variables before those of an earlier one',
    ['env_file: [d.env, e.env]'],
    { 'environment/B': 'e' },
    { files: { 'd.env': 'A=d\n', 'e.env': 'A=e\nB=$A\n' }, note: ['envFileValue', 'e.env:2'] },
  ),
  reads(
    'a name alone in a raw env file takes its value from .env',
    ['env_file: [{path: e.env, format: raw}]'],
    { environment: { A: 'a' } },
    { files: { 'e.env': 'A\n', '.env': 'A=a\n' } },
  ),
  reads(
    'a label file has no variables of the shell',
    ['label_file: e.env'],
    { labels: { a: '' } },
    { files: { 'e.env': 'a=$SET\n' } },
  ),
  reads(
    'a variable in a label file has the value from an earlier file, even if this one sets it again',
    ['label_file: [e.env, f.env]'],
    { labels: { a: '2', b: '1' } },
    { files: { 'e.env': 'a=1\n', 'f.env': 'a=2\nb=$a\n' } },
  ),
  reads('a folder named .env is ignored', ['user: a'], { user: 'a' }, { files: { '.env/pyvenv.cfg': '' } }),
  reads(
    'an empty variable stays empty',
    ['environment:\n  SET: ""'],
    { environment: { SET: '' } },
    { note: ['emptyVariable', 'a.yml:5'] },
  ),
  reads('a $ that begins no variable stays', ['command: [sh, -c, "echo $(seq 1 9) $1 $"]'], {
    'command/2': 'echo $(seq 1 9) $1 $',
  }),
  reads(
    'a default value may have variables',
    ['user: ${NO:-$SET}'],
    { user: 'set' },
    { note: ['nestedVariable', 'a.yml:4'] },
  ),
  reads('a default value with an open brace ends at the last one', ['hostname: ${SET:+a{b}{c}'], {
    hostname: 'a{b}{c',
  }),
  reads(
    'the project’s name is the stack’s, whatever the shell says',
    ['user: $COMPOSE_PROJECT_NAME'],
    { user: 's' },
    { env: { COMPOSE_PROJECT_NAME: 'other' }, note: ['projectName', 'a.yml:4'] },
  ),
];

const values = [
  reads(
    'the device of a bind may be relative',
    [`${volume}{driver: local, driver_opts: {o: bind, device: ../../../../../../a}}`],
    { 'volumes/data/driver_opts/device': '/a' },
    { note: ['relativeDevice', 'a.yml:6'] },
  ),
  reads(
    'the condition of a restart may be a word of restart',
    ['deploy: {restart_policy: {condition: unless-stopped}}'],
    { 'deploy/restart_policy/condition': 'any' },
  ),
  reads(
    'an entry of environment may be empty, and swappiness -1',
    ['environment: ["${NO:+A=1}"]\nmem_swappiness: -1'],
    { environment: {}, mem_swappiness: undefined },
  ),
  reads(
    'the empty profile is enabled if no other is',
    ['profiles: ["${NO:+a}"]\nenv_file: e.env'],
    { environment: { A: 'a' } },
    { files: { 'e.env': 'A=a\n' } },
  ),
  reads(
    'a command ends at an operator',
    ['command: make && make test'],
    { command: ['make'] },
    { note: ['commandEnds', 'a.yml:4'] },
  ),
  reads('a backslash in double quotes of a command escapes any letter', ['command: a "b\\.c"'], {
    command: ['a', 'b.c'],
  }),
  reads(
    '\\n in a command is a new line',
    ['command: a b\\nc'],
    { command: ['a', 'b\nc'] },
    { note: ['commandWords', 'a.yml:4'] },
  ),
  reads(
    'a substitution in a command is one word',
    ['command: a $$(b c)'],
    { command: ['a', '$(b c)'] },
    { note: ['commandWords', 'a.yml:4'] },
  ),
  reads('a port may have an empty address or protocol', ['ports: ["${BIND:-}:443:443", "80:80/"]'], {
    ports: [port(443, 443), port(80, 80)],
  }),
  reads('the protocol of a port may be in capitals', ['ports: [{target: 53, protocol: UDP, name: a}]'], {
    'ports/0/Protocol': 'udp',
  }),
  reads('a duration may have days and weeks', ['healthcheck: {interval: 1w1.5d}'], {
    'healthcheck/interval': 204 * 3600e9,
  }),
  reads('a size may have an exponent, or be -1', ['mem_reservation: "1e7"\nmem_limit: -1'], {
    mem_reservation: 1e7,
    mem_limit: 0,
  }),
  reads('processors may have many digits', ['cpus: 0.333333333333'], { cpus: '0.333333333' }),
  reads('a host may have a list of addresses', ['extra_hosts: {a: [10.0.0.1, "[::1]"]}'], {
    extra_hosts: [
      ['a', '10.0.0.1'],
      ['a', '::1'],
    ],
  }),
  reads(
    'options that become labels take words for true',
    ['privileged: yes\npost_start: [{command: a, privileged: "on"}]'],
    { privileged: true, 'post_start/0/privileged': true },
  ),
  reads('pull_refresh_after completes pull_policy', ['pull_policy: refresh\npull_refresh_after: 1d'], {
    pull_policy: 'every_24h0m0s',
  }),
  reads('options that a mount cannot have are dropped', ['volumes: ["/a:/b:nocopy,U"]'], {
    volumes: [{ type: 'bind', source: '/a', target: '/b' }],
  }),
  reads('of two equal entries one counts', ['volumes: ["/a:/b", "/c:/b/"]\ndns: [10.0.0.1, 10.0.0.1, "${NO:-}"]'], {
    'volumes/length': 1,
    'volumes/0/source': '/c',
    dns: ['10.0.0.1'],
  }),
  reads('the version may be anything', ['user: a§version: "1.0.0"'], { user: 'a' }),
  reads(
    'what a cluster cannot do may be switched off',
    ['use_api_socket: false\nbuild: {context: ., privileged: false}'],
    { image: 'i' },
  ),
  reads(
    'a service of another profile may name missing files, and what a cluster cannot do',
    ['profiles: [p]\nenv_file: no.env\nuse_api_socket: true\n§  db: {image: i}'],
    { 'services/db/image': 'i' },
  ),
];

const yaml = [
  reads('a dash in brackets is a value', ['command: [wget, -O, -, "a"]'], { command: ['wget', '-O', '-', 'a'] }),
  reads('a key may be an alias, or have a tag', ['user: &a b\nlabels: {*a : c}\n!!merge <<: {tty: true}'], {
    labels: { b: 'c' },
    tty: true,
  }),
  reads('yes is a text in YAML 1.1 too', ['#\n%YAML 1.1\n---\nservices: {web: {image: i, environment: {A: yes}}}'], {
    environment: { A: 'yes' },
  }),
  reads(
    'brackets and quotes may go on without indentation',
    ['services:\n  web:\n    image: i\n    command: [\n"a", # ]\n"b"\n]\n    user: "c\n    d"\n'],
    { command: ['a', 'b'], user: 'c d' },
  ),
  reads("a comment may follow a quote at once, and \\' is an escape", ['user: "a\\\'b"#c'], { user: "a'b" }),
  reads('an unknown tag is ignored', ['user: !secret a'], { user: 'a' }),
  reads(
    'the documents of a file are merged',
    ['tty: true§---\nservices: {web: {user: a}}'],
    {
      image: 'i',
      user: 'a',
    },
    { note: ['laterDocument', 'a.yml:6'] },
  ),
  reads('a later file may be empty', ['user: a', '# nothing\n', 'services: {web: }'], { user: 'a' }),
  reads(
    'a merge key brings its tags along',
    ['dns: [10.0.0.1]', 'x-a: &a {dns: !override [10.0.0.2]}\nservices: {web: {<<: *a}}'],
    { dns: ['10.0.0.2'] },
  ),
];

const merging = [
  reads(
    'the env file of an included service has the variables of the outer project',
    ['include: [d/i.yml]'],
    { environment: { B: 'b' } },
    {
      files: {
        'd/i.yml': 'services: {web: {image: i, env_file: e.env}}',
        'd/e.env': 'A\nB\n',
        'd/.env': 'A=a\n',
        '.env': 'B=b\n',
      },
    },
  ),
  reads(
    'false replaces',
    ['read_only: true', 'read_only: false'],
    { read_only: false },
    { note: ['emptyOverrides', 'b.yml:3'] },
  ),
  reads('one value of a limit is replaced', ['ulimits: {nofile: {soft: 1, hard: 2}}', 'ulimits: {nofile: {hard: 3}}'], {
    'ulimits/nofile': { soft: 1n, hard: 3n },
  }),
  reads('no replicas need no note', ['deploy: {replicas: 2}', 'deploy: {replicas: 0}'], { 'deploy/replicas': 0 }),
  reads(
    'the test of a health check replaces',
    ['healthcheck: {test: a}', 'healthcheck: {test: [NONE]}'],
    { 'healthcheck/test': ['NONE'] },
    { note: ['testReplaced', 'b.yml:3'] },
  ),
  reads(
    'a later file adds to a volume',
    [`${volume}{name: kept}`, '§volumes:\n  data: {labels: {a: b}}'],
    { 'volumes/data': { name: 'kept', labels: { a: 'b' } } },
    { note: ['declarationMerged', 'b.yml:2'] },
  ),
  reads(
    'a later file that only names a volume changes nothing',
    [`${volume}{name: kept}`, '§volumes:\n  data:'],
    { 'volumes/data/name': 'kept' },
    { note: ['declarationMerged', 'b.yml:2'] },
  ),
  reads('a later file that repeats a volume needs no note', [`${volume}{name: a}`, '§volumes:\n  data: {name: b}'], {
    'volumes/data/name': 'b',
  }),
  reads(
    'a later file adds to a network',
    ['§networks: {default: {internal: true}}', '§networks: {default: {labels: [a=b]}}'],
    { 'networks/default/internal': true },
    { note: ['declarationMerged', 'b.yml:1'] },
  ),
  reads(
    'a later file adds to a secret',
    ['§secrets: {x: {file: /a, name: kept}}', '§secrets: {x: {file: /b}}'],
    { 'secrets/x': { file: '/b', name: 'kept' } },
    { note: ['declarationMerged', 'b.yml:1'] },
  ),
  reads(
    'a config replaces the one at its target',
    [`configs: [{source: x, target: /t}]${stored}`, 'configs: [{source: y, target: /t}]'],
    { 'services/web/configs': [{ source: 'y', target: '/t' }] },
    { note: ['filesByTarget', 'b.yml:3'] },
  ),
  reads(
    'a secret at another target is added',
    [`secrets: [x]${stored}`, 'secrets: [{source: x, target: t}]'],
    { 'services/web/secrets/length': 2 },
    { note: ['filesByTarget', 'b.yml:3'] },
  ),
  reads(
    'a port at another address is added',
    ['ports: ["10.0.0.1:80:80"]', 'ports: ["10.0.0.2:80:80"]'],
    { 'ports/length': 2 },
    { note: ['portsAdded', 'b.yml:3'] },
  ),
  reads(
    'aliases are added',
    ['networks: {default: {aliases: [a]}}', 'networks: {default: {aliases: [b]}}'],
    { 'services/web/networks/default/aliases': ['a', 'b'] },
    { note: ['aliasesAdded', 'b.yml:3'] },
  ),
  reads(
    'environment wins over a later env file',
    ['environment: [A=a]', 'env_file: e.env'],
    { environment: { A: 'a' } },
    { files: { 'e.env': 'A=e\n' }, note: ['environmentWins', 'b.yml:3'] },
  ),
  reads('an empty text replaces', ['user: a', 'user: ""'], { user: '' }, { note: ['emptyOverrides', 'b.yml:3'] }),
  reads(
    'an empty command replaces',
    ['command: a', 'command: []'],
    { command: [] },
    { note: ['emptyOverrides', 'b.yml:3'] },
  ),
  reads(
    'an empty variable replaces',
    ['environment: {A: a, B: b}', 'environment: {A: "", B: }'],
    { environment: { A: '', B: null } },
    { note: ['emptyOverrides', 'b.yml:3'] },
  ),
  reads('a command of null is the image’s', ['command: a\nuser: a', 'command:\nuser:'], {
    command: undefined,
    user: 'a',
  }),
  reads('a later file switches a health check off', ['healthcheck: {test: a}', 'healthcheck: {disable: true}'], {
    healthcheck: { disable: true },
  }),
  reads(
    'a later condition keeps the rest of a dependency',
    [
      'depends_on: {db: {condition: service_started, required: false}}\n§  db: {image: i}',
      'depends_on: {db: {condition: service_healthy}}',
    ],
    { 'depends_on/db': { condition: 'service_healthy', required: false, restart: false } },
  ),
  reads(
    'devices and annotations are merged by their keys',
    ['devices: ["/dev/a:/dev/b"]\nannotations: [a=1]', 'devices: ["/dev/c:/dev/b"]\nannotations: {b: 2}'],
    { devices: ['/dev/c:/dev/b'], annotations: { a: '1', b: '2' } },
  ),
  reads('a later file replaces or removes env files', ['env_file: no.env', 'env_file: !reset []'], {
    environment: {},
  }),
  reads('a later file removes what a cluster cannot do', ['build: {context: ., ssh: [default]}', 'build: !reset'], {
    build: undefined,
  }),
  reads(
    'a service extends an included one',
    ['include: [d/i.yml]\nservices: {web: {extends: db}}'],
    { environment: { A: 'a' } },
    { files: { 'd/i.yml': 'services: {db: {image: i, environment: [A]}}', 'd/.env': 'A=a\n' } },
  ),
  reads(
    'of two included projects the first wins',
    ['include: [i.yml, j.yml]'],
    { image: 'i' },
    { files: { 'i.yml': 'services: {web: {image: i}}', 'j.yml': 'services: {web: {image: j}}' } },
  ),
  reads(
    'an inherited build without a context has the project’s folder',
    ['extends: {file: d/i.yml, service: db}'],
    { build: { target: 't' } },
    { files: { 'd/i.yml': 'services: {db: {build: {target: t}}}' } },
  ),
];

export const readingCases: readonly ReadingCase[] = [...variables, ...values, ...yaml, ...merging];
