import type { Host } from '../../../src/lab/hosts/host.js';
import { docker } from '../lab.js';

/** Answers at each port with its number and a name, until its container has no network any more, or for five minutes. */
const server = `
const [protocol, name, ...ports] = process.argv.slice(1);
for (const port of ports) {
  if (protocol === 'tcp') {
    require('net').createServer((client) => client.on('error', () => {}).end(port + ' ' + name)).listen(port);
    continue;
  }
  const socket = require('dgram').createSocket('udp4');
  socket.on('message', (_, from) => socket.send(port + ' ' + name, from.port, from.address)).bind(port);
}
setInterval(() => require('os').networkInterfaces().eth0 ?? process.exit(), 1000);
setTimeout(process.exit, 300000);`;

/** Prints the answers of all `address:port` as JSON; '' for none. A connected UDP socket takes only answers from the address that it has asked. */
const client = `
const [protocol, ...places] = process.argv.slice(1);
const ask = (place) => new Promise((resolve) => {
  const [, host, port] = /^(.*):(\\d+)$/.exec(place);
  const socket = protocol === 'tcp' ? require('net').connect(port, host) : require('dgram').createSocket(host.includes(':') ? 'udp6' : 'udp4');
  if (protocol === 'udp') socket.connect(port, host, () => socket.send('?'));
  socket.on(protocol === 'tcp' ? 'data' : 'message', (answer) => resolve(String(answer))).on('error', () => resolve(''));
  setTimeout(resolve, 3000, '');
});
Promise.all(places.map(ask)).then((answers) => process.stdout.write(JSON.stringify(answers), process.exit));`;

/** Starts a server in the network namespace of a container: the lab's images have none for UDP. */
export async function serveIn(host: Host, container: string, protocol: string, name: string, ports: readonly number[]) {
  const pid = (await docker(host, 'engine', 'inspect', '-f', '{{.State.Pid}}', container)).stdout.trim();
  const words = ['nsenter', '-n', '-t', pid, process.execPath, '-e', server, protocol, name, ...ports.map(String)];
  await host.exec(['sh', '-c', 'setsid "$@" >/dev/null 2>&1 </dev/null &', 'sh', ...words]);
}

/** The command that asks at these places; see `client`. */
export const askCommand = (protocol: string, places: readonly string[]) => [
  process.execPath,
  '-e',
  client,
  protocol,
  ...places,
];
