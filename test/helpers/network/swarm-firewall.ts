import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { cases, commandFor, office, outcomeOf, ports, probe, stranger, targetsAt } from './docker-user-cases.js';
import { echoServer } from './firewall-lab.js';

// Runs in user mode Linux: tries each case on a real Docker Swarm. One node is enough, as Swarm picks a task only behind the host's firewall.

const tryClients = `nsenter --net=/run/netns/client python3 -c '${probe}' ${targetsAt('192.0.2.1').join(' ')}`;

const script = `mount -t cgroup2 cgroup /sys/fs/cgroup
mount -t tmpfs tmpfs /etc/docker
mkdir -p /run/bin /run/image /run/tmp
ln -s "$(command -v iptables-legacy)" /run/bin/iptables
export PATH=/run/bin:$PATH TMPDIR=/run/tmp HOME=/run
ip netns add client
ip link add eth0 up type veth peer name eth0 netns client
ip address add 192.0.2.1/24 dev eth0
ip -n client link set eth0 up
for address in 192.0.2.2/24 ${office} ${stranger}; do ip -n client address add $address dev eth0; done
ip route add default via 192.0.2.2
dockerd --data-root /run/data --storage-driver vfs --log-level warn >&2 &
until docker version >/dev/null 2>&1; do kill -0 $!; sleep 1; done
cp "$(command -v busybox)" /run/image/sleep
{
  image=$(tar -C /run/image -c . | docker import -) # an ID is never pulled
  docker swarm init --advertise-addr 192.0.2.1 --dispatcher-heartbeat 1m
  docker service create -d --no-resolve-image ${ports.map((port) => `-p ${port}:81 -p ${port}:81/udp`).join(' ')} $image /sleep 1000
  until [ -n "$(docker ps -q)" ]; do sleep 1; done
  nsenter -n -t "$(docker inspect -f '{{.State.Pid}}' "$(docker ps -q)")" python3 -c '${echoServer}' 81
  until [ "$(${tryClients})" = ++++++++ ]; do sleep 1; done
} >&2
${Object.values(cases)
  .map(([rules]) => `${commandFor(rules)} && ${tryClients}`)
  .join('\n')}`;

const lines = execFileSync('sh', ['-ec', script], { encoding: 'utf8', stdio: ['pipe', 'pipe', 'inherit'] }).split('\n');
const outcomes = Object.keys(cases).map((name, index) => [name, outcomeOf(lines[index] ?? '')]);
writeFileSync(process.argv[2]!, JSON.stringify(Object.fromEntries(outcomes)));
