import type { Host } from '../../../src/lab/hosts/host.js';
import type { Lab } from '../../../src/lab/lab.js';
import { run } from '../../../src/lab/run.js';
import { eventually } from '../eventually.js';
import { onHost } from '../host-firewalls.js';
import { docker } from '../lab.js';

export const echoServer = `import os, select, socket, sys
tcp = socket.create_server(("::", int(sys.argv[1])), family=socket.AF_INET6, dualstack_ipv6=True)
udp = socket.socket(socket.AF_INET6, socket.SOCK_DGRAM)
udp.bind(("::", int(sys.argv[1])))
if os.fork(): sys.exit()
while True:
    for ready in select.select([tcp, udp], [], [])[0]:
        try:
            if ready is udp: udp.sendto(*udp.recvfrom(65535))
            else:
                with tcp.accept()[0] as client: client.send(b"hello")
        except OSError: pass`;

/** Answers TCP and UDP in a network namespace of the host, until the host stops. The lab's image has no UDP server. */
export async function startEchoServer(host: Host, namespace: string, port: number): Promise<void> {
  await onHost(
    host,
    `setsid -w nsenter --net=${namespace} python3 -c '${echoServer}' ${port} </dev/null >/dev/null 2>&1`,
  );
}

/** The network namespace and an IPv4 address of a service's container on the host, once it runs. */
export async function containerOf(host: Host, service: string): Promise<{ namespace: string; address: string }> {
  let id = '';
  await eventually(async () => {
    id = (await docker(host, 'engine', 'ps', '-qf', `label=com.docker.swarm.service.name=${service}`)).stdout.trim();
    return id === '' ? `${service} does not run on ${host.name}` : undefined;
  });
  const format = '{{.State.Pid}}{{range .NetworkSettings.Networks}} {{.IPAddress}}{{end}}';
  const [pid, address = ''] = (await docker(host, 'engine', 'inspect', '-f', format, id)).stdout.trim().split(' ');
  return { namespace: `/proc/${pid}/ns/net`, address };
}

/** Runs a command in the lab's client namespace, and returns its output. */
export function onClient(lab: Lab, ...command: string[]): Promise<string> {
  const [program = '', ...prefix] = lab.clientPrefix();
  return run(program, [...prefix, ...command]);
}

/** Gives the host and the client IPv6 addresses on their link, and returns the host's. */
export async function addIPv6(lab: Lab, host: Host): Promise<string> {
  const address = `fd99::${host.index}`;
  await onClient(lab, 'ip', 'address', 'replace', 'fd99::100/64', 'dev', 'eth0', 'nodad');
  await onHost(host, `ip address replace ${address}/64 dev eth0 nodad`);
  return address;
}
