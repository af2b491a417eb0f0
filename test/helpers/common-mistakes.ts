/** A service with a mistake that owners often make. */
export interface Mistake {
  name: string;
  /** Of `service create`, as in a shell. */
  flags?: string;
  image?: string;
  /** For `sh -c`. */
  script?: string;
  /** `Facts.reason` of its problem, or else the problem's code. */
  cause: string;
  says: RegExp;
}

const checked = '--health-interval 1s --health-retries 1 --stop-grace-period 1s';

export const commonMistakes: readonly Mistake[] = [
  {
    name: 'wrong-port',
    flags: '-p 8101:3000',
    cause: 'not-listening',
    says: /:80, but published port 8101 points to port 3000/,
  },
  {
    name: 'loopback',
    flags: '-p 8102:80',
    script: 'httpd -f -p 127.0.0.1:80',
    cause: 'not-listening',
    says: /listens on 127\.0\.0\.1:80/,
  },
  {
    name: 'low-limit',
    flags: '--limit-memory 32M --memory-swappiness 0 --update-monitor 2m', // on a busy machine it outlives the default
    script: 'sleep 1; dd if=/dev/zero of=/dev/null bs=40M count=1 && sleep 9999',
    cause: 'out-of-memory',
    says: /out of memory, with a limit of 32MiB/,
  },
  {
    name: 'own-exit-137',
    script: 'echo "<b>gave up</b>"; exit 137',
    cause: 'exited',
    says: /exit code 137.*<b>gave up<\/b>/s,
  },
  { name: 'no-binary', flags: '--entrypoint serve', cause: 'command-missing', says: /serve.*not found/ },
  { name: 'no-binary-init', flags: '--init --entrypoint serve', cause: 'command-missing', says: /exec serve failed/ },
  {
    name: 'not-executable',
    flags: '--entrypoint /etc/passwd',
    cause: 'command-not-executable',
    says: /permission denied/,
  },
  {
    name: 'crlf-script',
    flags: '--config source=crlf,mode=0755 --entrypoint /crlf',
    cause: 'command-missing',
    says: /line endings/,
  },
  {
    name: 'no-shebang',
    flags: '--config source=bare,mode=0755 --entrypoint /bare',
    cause: 'command-not-executable',
    says: /exec format error/,
  },
  {
    name: 'other-cpu',
    flags: '--no-resolve-image --entrypoint /bare',
    image: 'foreign:1',
    cause: 'wrong-platform',
    says: /image is for linux\/s390x/,
  },
  { name: 'no-image', image: '127.0.0.1:1/typo:1', cause: 'image-unavailable', says: /No such image/ },
  { name: 'no-user', flags: '--user app', cause: 'user-missing', says: /unable to find user app/ },
  {
    name: 'unwritable',
    flags: '--user web --mount source=data,target=/data',
    script: 'touch /data/db',
    cause: 'exited',
    says: /\/data\/db: Permission denied/,
  },
  {
    name: 'read-only',
    flags: '--read-only --tty',
    script: 'touch /pid',
    cause: 'exited',
    says: /Read-only file system/,
  },
  {
    name: 'no-bind-source',
    flags: '--mount type=bind,source=/no/such,target=/data',
    cause: 'bind-source-missing',
    says: /does not exist: \/no\/such/,
  },
  {
    name: 'file-on-directory',
    flags: '--config source=bare,target=/www',
    cause: 'mount-failed',
    says: /not a directory/,
  },
  {
    name: 'no-variable',
    script: 'set -u; echo $DATABASE_URL',
    cause: 'exited',
    says: /DATABASE_URL: parameter not set/,
  },
  {
    name: 'wrong-login',
    flags: '--secret login',
    script: 'echo "refused $(cat /run/secrets/login)"; exit 1',
    cause: 'exited',
    says: /refused \*{8}/,
  },
  {
    name: 'daemonizes',
    flags: '--restart-delay 5s',
    script: 'httpd',
    cause: 'tasks-failing',
    says: /must stay in the foreground/,
  },
  {
    name: 'no-curl',
    flags: `${checked} --health-cmd curl`,
    script: 'sleep 9999',
    cause: 'unhealthy',
    says: /curl: not found/,
  },
  {
    name: 'slow-check',
    flags: `${checked} --health-timeout 1s --health-cmd "sleep 9"`,
    cause: 'unhealthy',
    says: /exceeded timeout/,
  },
  { name: 'busy-host-port', flags: '-p mode=host,published=8103,target=80', cause: 'port-in-use', says: /8103/ },
  { name: 'busy-port', flags: '-p 8104:80', cause: 'node-limited', says: /cannot listen on a published port.*8104/s },
  {
    name: 'no-such-label',
    flags: '--constraint node.labels.disk==ssd',
    cause: 'constraint',
    says: /disk==ssd fails on node1 \(not set\)/,
  },
  { name: 'too-large', flags: '--reserve-cpu 999', cause: 'resources', says: /Reserve less/ },
];

/** Services that resemble those, and work. */
export const healthyServices: readonly Omit<Mistake, 'cause' | 'says'>[] = [
  { name: 'ok-web', flags: '-p 8110:80 --limit-memory 32M' },
  { name: 'ok-noisy', script: 'echo "exec /app: exec format error"; sleep 9999' },
  {
    name: 'ok-slow',
    flags: '--health-interval 3s --health-start-period 5m --health-cmd /true',
    script: 'sleep 15; ln -s /bin/true /true; sleep 9999',
  },
  { name: 'ok-job', flags: '--mode replicated-job', script: 'true' },
  { name: 'ok-once', flags: '--restart-condition on-failure', script: 'true' },
];
