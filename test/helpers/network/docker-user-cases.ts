export const [office, stranger] = ['198.51.100.7', '203.0.113.9'];
/** By host. Clients connect to the first, so one task is local and one remote. */
export const ports = [8081, 8082];

/** For each `source,address,port,protocol` prints + (answered), - (silent) or ! (refused). UDP is also tried in fragments, and without a checksum. */
export const probe = `import socket, sys
from concurrent.futures import ThreadPoolExecutor
SO_NO_CHECK, IP_MTU_DISCOVER = 11, 10
def probe(target):
    source, address, port, protocol = target.split(",")
    s = socket.socket(socket.AF_INET6 if ":" in address else socket.AF_INET, socket.SOCK_STREAM if protocol == "tcp" else socket.SOCK_DGRAM)
    s.settimeout(1.5)
    s.bind((source, 0))
    try:
        s.connect((address, int(port)))
        if protocol == "udp":
            s.setsockopt(socket.IPPROTO_IP, IP_MTU_DISCOVER, 0)
            for size, unchecked in (10, 0), (3000, 0), (10, 1):
                s.setsockopt(socket.SOL_SOCKET, SO_NO_CHECK, unchecked)
                s.send(bytes(size))
                s.recv(size)
        elif port != "80": s.recv(10)
        return "+"
    except socket.timeout: return "-"
    except OSError: return "!"
print("".join(ThreadPoolExecutor(16).map(probe, sys.argv[1:])))`;

const both = (rule: string) => ['tcp', 'udp'].map((protocol) => rule.replace('-p any', `-p ${protocol}`));
const privateSubnets = ['10.0.0.0/8', '172.16.0.0/12', '192.168.0.0/16'];
const privateOnly = [
  '-F',
  ...privateSubnets.map((subnet) => `-A -s ${subnet} -j RETURN`),
  ...privateSubnets.flatMap((to) => [`-A -d ${to} -p tcp --syn -j DROP`, `-A -d ${to} -p udp --dport 0:32767 -j DROP`]),
  '-A -j RETURN',
];
export const officeOnly = both(`-I -i eth0 ! -s ${office} -p any --dport 8081:8082 -j DROP`);
export const allowList = [
  '-F',
  '-A -m conntrack --ctstate ESTABLISHED,RELATED -j RETURN',
  ...both(`-A -s ${office} -p any --dport 8081:8082 -j RETURN`),
  '-A -j DROP',
];

/** Rules, and what the office and the stranger then get: TCP to the local and the remote task, then UDP to both. */
export const cases: Record<string, [rules: string[], outcome: string]> = {
  'an empty chain': [[], '++++ ++++'],
  'the published port': [['-I -p tcp --dport 8081 -j DROP', '-I -p udp --dport 8082 -j DROP'], '-++- -++-'],
  'the container’s port': [both('-I -p any --dport 81 -j DROP'), '++++ ++++'],
  'the original port': [[`-I -s ${stranger} -m conntrack --ctorigdstport 8081:8082 -j DROP`], '++++ ----'],
  'all but one source': [[`-I -i eth0 ! -s ${office} -j DROP`], '++++ ----'],
  'all but one source, at some ports': [officeOnly, '++++ ----'],
  'all but some ports': [both('-I -i eth0 -p any -m multiport ! --dports 81,8082 -j DROP'), '-+-+ -+-+'],
  REJECT: [
    [
      ...both(`-I -s ${stranger} -p any --dport 8081:8082 -j REJECT`),
      `-I -s ${office} -p tcp --dport 8081:8082 -j REJECT --reject-with tcp-reset`,
    ],
    '!!++ !!!!',
  ],
  'an allow list with RETURN and a final DROP': [allowList, '++++ ----'],
  'a stateless allow list with ACCEPT': [['-I -i eth0 -j DROP', '-I -p tcp --dport 8081:8082 -j ACCEPT'], '++-- ++--'],
  'a rule appended after RETURN': [['-A -j DROP'], '++++ ++++'],
  'a rule appended to a chain without RETURN': [['-F', '-A -p udp --dport 8081:8082 -j DROP'], '++-- ++--'],
  'private destinations, as in ufw-docker': [privateOnly, '---- ----'],
  'an exception to those': [[...privateOnly, '-I -d 172.18.0.2 -p tcp --dport 8082 -j ACCEPT'], '-+-- -+--'],
};

/** A shell command that puts the rules into a chain like a new engine's. */
export const commandFor = (rules: readonly string[]) =>
  ['-F', '-A -j RETURN', ...rules].map((rule) => rule.replace(/^-./, 'iptables -w $& DOCKER-USER')).join(' && ');

/** The arguments of `probe`, in the order of an outcome. */
export const targetsAt = (address: string) =>
  [office, stranger].flatMap((source) =>
    ['tcp', 'udp'].flatMap((protocol) => ports.map((port) => `${source},${address},${port},${protocol}`)),
  );

export const outcomeOf = (output: string) => output.trim().replace(/..../, '$& ');
