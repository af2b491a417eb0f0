import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { packageRoot } from '../../../src/model/package-root.js';
import { type FakeDaemon, startFakeDaemon } from '../../helpers/fake-daemon.js';
import { Terminal } from '../../helpers/terminal.js';

const named = (...names: string[]) => names.map((Name) => ({ Spec: { Name, Labels: {} } }));

const routes = {
  'GET /services': [
    ...named('web', 'worker'),
    { Spec: { Name: 'shop_cart', Labels: { 'com.docker.stack.namespace': 'shop' } } },
  ],
  'GET /nodes': [{ Description: { Hostname: 'node1' } }, { Description: { Hostname: 'node2' } }],
  'GET /networks': [{ Name: 'backend' }, { Name: 'two words' }],
  'GET /secrets': named('key'),
  'GET /configs': named('settings'),
};

const prompt = 'PROMPT> ';
const bin = join(packageRoot(), 'bin');

/** How to start each shell so that it completes `shoal`. `home` is a folder for its files. */
const shells: Record<string, (home: string) => { command: string[]; setup: string }> = {
  bash: () => ({
    command: ['bash', '--norc', '--noprofile'],
    setup: 'source <(shoal completion bash)',
  }),
  'bash with bash-completion': (home) => {
    const folder = join(home, '.local/share/bash-completion/completions');
    mkdirSync(folder, { recursive: true });
    writeFileSync(join(folder, 'shoal'), script('bash'));
    return { command: ['bash', '--norc', '--noprofile'], setup: 'source /usr/share/bash-completion/bash_completion' };
  },
  zsh: (home) => {
    writeFileSync(join(home, '_shoal'), script('zsh'));
    return { command: ['zsh', '-f'], setup: `fpath=(${home} $fpath); autoload -U compinit; compinit -u -D` };
  },
  'zsh that sources the script': () => ({
    command: ['zsh', '-f'],
    setup: 'autoload -U compinit; compinit -u -D; source <(shoal completion zsh)',
  }),
  fish: (home) => {
    const folder = join(home, '.config/fish/completions');
    mkdirSync(folder, { recursive: true });
    writeFileSync(join(folder, 'shoal.fish'), script('fish'));
    return { command: ['fish'], setup: `function fish_prompt; echo -n '${prompt}'; end; set fish_greeting` };
  },
};

const script = (shell: string) => execFileSync(join(bin, 'shoal'), ['completion', shell], { encoding: 'utf8' });

for (const [name, start] of Object.entries(shells)) {
  describe(`Tab in ${name}`, () => {
    let daemon: FakeDaemon;
    let home: string;
    let terminal: Terminal;

    before(async () => {
      daemon = await startFakeDaemon(routes);
      home = mkdtempSync(join(tmpdir(), 'shoal-completion-'));
      writeFileSync(join(home, 'compose.yml'), '');
      const { command, setup } = start(home);
      const { PATH = '' } = process.env;
      const variables = { HOME: home, SHOAL_HOST: daemon.host, PATH: `${bin}:${PATH}`, PS1: prompt, LC_ALL: 'C.UTF-8' };
      terminal = Terminal.open(command, { ...variables, XDG_CONFIG_HOME: join(home, '.config') });
      terminal.type(`cd ${home}; ${setup}; clear; echo READY`);
      terminal.press('Enter');
      await terminal.shows(/^READY\n.*>$/m);
    });
    after(async () => {
      await terminal.close();
      await daemon.close();
      rmSync(home, { recursive: true });
    });
    afterEach(async () => {
      terminal.press('C-u');
      terminal.press('C-l');
      await terminal.shows(/^.*>$/);
    });

    const completions: readonly [what: string, typed: string, completed: string][] = [
      ['a command', 'shoal serv', 'shoal service'],
      ['a command of a group', 'shoal service rollb', 'shoal service rollback'],
      ['a flag', 'shoal service create --replicas-m', 'shoal service create --replicas-max-per-node'],
      [
        'one of the values of a flag',
        'shoal service create --mode replicated-',
        'shoal service create --mode replicated-job',
      ],
      [
        'one of the values after "="',
        'shoal service create --update-order=sta',
        'shoal service create --update-order=start-first',
      ],
      ['a literal operand', 'shoal swarm join-token man', 'shoal swarm join-token manager'],
      ['a file', 'shoal stack deploy -c com', 'shoal stack deploy -c compose.yml'],
      ['a file as the second operand', 'shoal config create settings com', 'shoal config create settings compose.yml'],
      ['a service', 'shoal service rm we', 'shoal service rm web'],
      ['a further service', 'shoal service rm web wor', 'shoal service rm web worker'],
      [
        'a service after flags with values',
        'shoal service update -d --image web:2 we',
        'shoal service update -d --image web:2 web',
      ],
      ['a service to scale', 'shoal service scale we', 'shoal service scale web'],
      ['a service of a command by its alias', 'shoal service remove we', 'shoal service remove web'],
      ['a node', 'shoal node update --availability drain nod', 'shoal node update --availability drain node'],
      ['a network', 'shoal service create --network back', 'shoal service create --network backend'],
      ['a network after "="', 'shoal service create --network=back', 'shoal service create --network=backend'],
      ['a network whose name has a space', 'shoal network rm two', 'shoal network rm two\\\\ words'],
      ['a secret', 'shoal secret rm k', 'shoal secret rm key'],
      ['a config', 'shoal config inspect se', 'shoal config inspect settings'],
      ['a service for a shell', 'shoal exec -it -u root we', 'shoal exec -it -u root web'],
      ['a service to copy from', 'shoal cp we', 'shoal cp web:'],
      ['a file to copy to', 'shoal cp web:/a com', 'shoal cp web:/a compose.yml'],
      ['a stack', 'shoal stack rm sh', 'shoal stack rm shop'],
    ];
    for (const [what, typed, completed] of completions) {
      it(`completes ${what}`, async () => {
        terminal.type(typed);
        terminal.press('Tab');
        terminal.type('END');
        await terminal.shows(new RegExp(`> ${completed}[ =]?END`));
      });
    }

    // Exactly: a space ends a word that is complete, and no other.
    for (const [typed, completed] of [
      ['service create --label shoal.prio', 'service create --label shoal.priority='],
      ['service create -l shoal.lb.source=m', 'service create -l shoal.lb.source=masquerade '],
      ['service create --label=shoal.schedule.overlap=r', 'service create --label=shoal.schedule.overlap=replace '],
      ['service update --label-add shoal.networks', 'service update --label-add shoal.networks.'],
      ['service update --label-rm shoal.prio', 'service update --label-rm shoal.priority '],
      ['node update --label-add shoal.al', 'node update --label-add shoal.allow-privileged=true '],
    ]) {
      it(`completes a label: ${typed}`, async () => {
        terminal.type(`shoal ${typed}`);
        terminal.press('Tab');
        terminal.type('END');
        await terminal.shows(new RegExp(`> shoal ${completed}END`));
      });
    }

    it('asks the daemon of -H, and shows nothing when there is none', async () => {
      daemon.requests.length = 0;
      terminal.type('shoal -H unix:///nonexistent/shoal.sock service rm we');
      terminal.press('Tab');
      terminal.type('END');
      await terminal.shows(/^.*> shoal -H unix:\/\/\/nonexistent\/shoal.sock service rm weEND$/);
      assert.deepEqual(daemon.requests, []);
    });
  });
}
