import type { HostLayout } from '../../../src/lab/layout.js';
import { quoteShellWord } from '../../../src/model/shell-words.js';
import { relaxedTimeout_s } from '../../helpers/lab.js';

const cgroupOf = (host: HostLayout) => `cgroup/${host.cgroupParent}`;

/** Gives the machine a control group of its own, which is the root of its hierarchy. systemd gets no other. */
export function unshareScript(host: HostLayout, next: string): string {
  return `set -e
cd ${quoteShellWord(host.directory)}
mount --make-rprivate /
mkdir -p cgroup
mount -t cgroup2 cgroup2 cgroup
mkdir -p ${cgroupOf(host)}
echo $$ >${cgroupOf(host)}/cgroup.procs
umount -l cgroup
exec unshare --cgroup /bin/sh ${quoteShellWord(next)}
`;
}

/**
 * Makes the machine's root and starts systemd. As in other containers with a network of their own, only the network's part of /proc/sys can be
 * changed: the rest is this machine's. The engine's data is outside the overlay file system, on which it could not make another.
 */
export function switchRootScript(host: HostLayout, tree: string): string {
  const hosts = ['127.0.0.1 localhost', `${host.address} ${host.name}`];
  return `set -e
PATH=$PATH:/usr/sbin:/sbin
cd ${quoteShellWord(host.directory)}
mkdir -p root upper work docker containerd
mount -t overlay -o lowerdir=${quoteShellWord(tree)},upperdir=upper,workdir=work overlay root
cd root
mkdir -p var/lib/docker var/lib/containerd var/log/journal
mount --bind ../docker var/lib/docker
mount --bind ../containerd var/lib/containerd
[ -s etc/machine-id ] || tr -d - </proc/sys/kernel/random/uuid >etc/machine-id
echo ${host.name} >etc/hostname
hostname ${host.name}
printf '%s\\n' ${hosts.map(quoteShellWord).join(' ')} >etc/hosts
rm -f etc/resolv.conf
echo nameserver ${host.lab.gatewayAddress} >etc/resolv.conf
ln -sf /dev/null etc/systemd/system/systemd-modules-load.service # the kernel is not the machine's own
mkdir -p etc/systemd/system.conf.d
printf '[Manager]\\nDefaultEnvironment=SHOAL_ACME_DIRECTORY=off SHOAL_ELECTION_TIMEOUT=${relaxedTimeout_s}s\\n' >etc/systemd/system.conf.d/tests.conf

mount -t proc proc proc
mount --bind proc/sys proc/sys
mount -o remount,bind,ro proc/sys
mount --bind /proc/sys/net proc/sys/net
mount -t sysfs sysfs sys
mount -t cgroup2 cgroup2 sys/fs/cgroup
mount -t tmpfs -o mode=755 tmpfs run
mount -t tmpfs -o mode=755 tmpfs dev
mkdir dev/net dev/pts dev/shm
mount -t devpts -o newinstance,ptmxmode=0666,mode=620,gid=5 devpts dev/pts
mount -t tmpfs tmpfs dev/shm
ln -s pts/ptmx dev/ptmx
ln -s /proc/self/fd dev/fd
for name in 0:stdin 1:stdout 2:stderr; do ln -s /proc/self/fd/\${name%:*} dev/\${name#*:}; done
for device in null zero full random urandom tty net/tun; do
  touch dev/$device
  mount --bind /dev/$device dev/$device
done
touch dev/console
mount --bind ../console.log dev/console

mkdir -p mnt/outside
pivot_root . mnt/outside
umount -l /mnt/outside
mount --make-rshared /
exec env -i container=shoal-test PATH=/usr/sbin:/usr/bin:/sbin:/bin /sbin/init
`;
}

/** Removes the control groups of a machine whose processes have ended. Runs in a mount namespace of its own. */
export function cgroupCleanupScript(host: HostLayout): string {
  return `mount --make-rprivate /
cd ${quoteShellWord(host.directory)} && mkdir -p cgroup && mount -t cgroup2 cgroup2 cgroup || exit 0
for round in 1 2 3 4 5 6 7 8 9 10; do
  find ${cgroupOf(host)} -depth -type d -exec rmdir {} + 2>/dev/null
  [ -e ${cgroupOf(host)} ] || exit 0
  sleep 0.1
done
`;
}
