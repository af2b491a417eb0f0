"""Runs commands and uses sockets in network namespaces for machine.ts: a request or a response is a line of JSON.

In Python, because Node.js cannot change its namespace, and takes seconds to start under emulation.
"""
import ctypes, errno, json, select, shutil, socket, struct, subprocess, sys, threading

CLONE_NEWNET = 0x40000000
ETH_P_ALL = 3
SO_NO_CHECK, SO_RCVBUFFORCE = 11, 33
# From linux/netlink.h and linux/netfilter/.
NETLINK_NETFILTER, NFNLGRP_NFTRACE = 12, 9
TRACE_TABLE, TRACE_CHAIN, TRACE_RULE_HANDLE = 1, 2, 3
TIMEOUT_S = 20

libc = ctypes.CDLL(None, use_errno=True)
current = threading.local()
output = threading.Lock()
sockets, listeners, traces, captures, matched = {}, {}, [], [], set()


def run(words, text):
    if words[0] in ('wg', 'wireguard-go') and shutil.which('wireguard-go'):  # each node needs its own control socket
        private = 'mkdir -p /run/wireguard /run/$0; mount --bind /run/$0 /run/wireguard; exec "$@"'
        words = ['unshare', '--mount', 'sh', '-ec', private, current.namespace, *words]
    done = subprocess.run(words, input=text, capture_output=True, text=True)
    if done.returncode != 0:
        raise RuntimeError(' '.join(words) + ': ' + done.stderr[:1000])
    return done.stdout


def sysctl(path, value):
    with open('/proc/sys/' + path, 'w') as file:
        file.write(value)


def keep(one):
    one.settimeout(TIMEOUT_S)
    sockets[id(one)] = one
    return id(one)


def listen(port):
    for kind in socket.SOCK_STREAM, socket.SOCK_DGRAM:
        one = socket.socket(socket.AF_INET6, kind)
        one.bind(('::', port))
        if kind == socket.SOCK_STREAM:
            one.listen()
        listeners[one] = current.namespace


def connect(protocol, host, port, source, timeout_s, user=0):
    family = socket.AF_INET6 if ':' in host else socket.AF_INET
    libc.setfsuid(user)  # of this thread; it owns the socket
    one = socket.socket(family, socket.SOCK_STREAM if protocol == 'tcp' else socket.SOCK_DGRAM)
    one.settimeout(timeout_s or TIMEOUT_S)
    if source:
        one.bind((source, 0))
    try:
        one.connect((host, port))
    except OSError:
        one.close()
        raise
    return keep(one)


def accept():
    """Takes the next connection at any listener, or echoes the next datagram."""
    ready = select.select(list(listeners), [], [], TIMEOUT_S)[0]
    if not ready:
        raise TimeoutError('nothing arrived')
    listener, server = ready[0], None
    if listener.type == socket.SOCK_STREAM:
        one, peer = listener.accept()
        server = keep(one)
    else:
        data, peer = listener.recvfrom(65535)
        listener.sendto(data, peer)
    return {'server': server, 'task': listeners[listener], 'source': peer[0].removeprefix('::ffff:')}


def transfer(sender, receiver, text):
    send(sender, text)
    return receive(receiver, len(text))


def send(sender, text):
    sockets[sender].sendall(text.encode())


def receive(receiver, length):
    data = b''
    while len(data) < length and (more := sockets[receiver].recv(65535)):
        data += more
    return data.decode()


def send_to(data, host, port):
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as one:
        one.sendto(bytes.fromhex(data), (host, port))


def capture():
    one = socket.socket(socket.AF_PACKET, socket.SOCK_DGRAM)
    one.setsockopt(socket.SOL_SOCKET, SO_RCVBUFFORCE, 64 << 20)
    one.bind(('eth0', ETH_P_ALL))
    captures.append(one)


def captured(marker):
    """Of the packets since the last call: how many show the marker, how many are fragments, and their UDP destination ports."""
    packets = []
    while ready := select.select(captures, [], [], 0)[0]:
        packets.append(ready[0].recv(65535))
    udp = [struct.unpack_from('!6xH14xH', one) for one in packets if one[0] == 0x45 and one[9] == socket.IPPROTO_UDP]
    return {
        'readable': sum(marker.encode() in one for one in packets),
        'fragments': sum(offset & 0x3fff != 0 for offset, _ in udp),
        'ports': list({port for _, port in udp}),
    }


def omit_checksums(one):
    sockets[one].setsockopt(socket.SOL_SOCKET, SO_NO_CHECK, 1)


def shutdown(one):
    sockets[one].shutdown(socket.SHUT_WR)


def trace():
    one = socket.socket(socket.AF_NETLINK, socket.SOCK_RAW, NETLINK_NETFILTER)
    one.setsockopt(socket.SOL_SOCKET, SO_RCVBUFFORCE, 64 << 20)
    one.bind((0, 1 << (NFNLGRP_NFTRACE - 1)))
    traces.append(one)


def matched_chains():
    """The chains in which a rule has matched a traced packet."""
    while ready := select.select(traces, [], [], 0)[0]:
        message = ready[0].recv(8192)
        attributes, at = {}, 20  # after nlmsghdr and nfgenmsg
        while at < len(message) and not {TRACE_TABLE, TRACE_CHAIN, TRACE_RULE_HANDLE} <= attributes.keys():
            length, kind = struct.unpack_from('HH', message, at)
            attributes[kind] = message[at + 4:at + length]
            at += (length + 3) & ~3
        # Not by the event's type: Linux 6.12 reports the end of a chain as a rule too.
        if any(attributes.get(TRACE_RULE_HANDLE, b'')):
            matched.add(attributes[TRACE_TABLE][:-1].decode() + ' ' + attributes[TRACE_CHAIN][:-1].decode())
    return list(matched)


def serve(number, namespace, operation, arguments):
    try:
        current.namespace = namespace
        if namespace:
            with open('/run/netns/' + namespace) as file:
                if libc.setns(file.fileno(), CLONE_NEWNET) != 0:
                    raise OSError(ctypes.get_errno(), 'setns')
        response = {'result': globals()[operation](*arguments)}
    except Exception as error:
        response = {'error': errno.errorcode.get(getattr(error, 'errno', None)) or str(error)}
    with output:
        print(json.dumps({'number': number, **response}), flush=True)


print('{"number": 0}', flush=True)
for line in sys.stdin:
    threading.Thread(target=serve, kwargs=json.loads(line), daemon=True).start()
