import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, mkdtempSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { debianKeyring, findMirror } from '../../../src/lab/engines/install.js';
import { run } from '../../../src/lab/run.js';

const cacheDirectory = '/var/cache/shoal/kernels';

/** Runs the program that QEMU passes, with the virtio port as its input and output. */
const init = `#!/busybox/sh
export PATH=/usr/sbin:/usr/bin:/sbin:/bin:/busybox
mount -t proc proc /proc
mount -t sysfs sysfs /sys
mount -t devtmpfs dev /dev
ln -s /proc/self/fd/0 /dev/stdin
modprobe -a virtio_pci virtio_console qemu_fw_cfg br_netfilter
until [ -e /dev/vport0p1 ]; do sleep 0.1; done
cat /sys/firmware/qemu_fw_cfg/by_name/opt/agent/raw >/agent.py
exec python3 /agent.py <>/dev/vport0p1 >&0
`;

/** Packages are only extracted. All network and crypto modules stay, and are loaded on demand, as on a server. */
const build = `cd "$1"
mmdebstrap --quiet --mode=root --variant=extract "$2" root "$3" \\
  --include=base-files,linux-image-amd64,busybox-static,kmod,nftables,iproute2,conntrack,iptables,ethtool,netbase,wireguard-tools,python3
cd root
mv boot/vmlinuz-* ../kernel
find lib/modules/ -name '*.ko*' | grep -vE '/kernel/(net|crypto|lib|arch)/|/(virtio[^/]*|veth|vxlan|wireguard|qemu_fw_cfg)[.]ko' | xargs rm
rm -rf boot var/cache var/lib etc/apt usr/share/doc usr/share/man usr/share/locale
mkdir busybox
for name in sh mount sleep cat ln uname; do ln -s /bin/busybox busybox/$name; done
for name in iptables ip6tables; do ln -s xtables-nft-multi usr/sbin/$name; done
chroot . /sbin/depmod "$(ls lib/modules)"
chroot . /usr/bin/python3 -c 'import ctypes, json, shutil, socket, subprocess' # compiles them
printf %s "$4" >init
chmod +x init
find . | busybox cpio -o -H newc >../initrd
cd ..
rm -rf --one-file-system root`;

/** A directory with the `kernel` of a Debian release, and an `initrd` with its network tools. Downloads them unless they are cached. */
export async function debianImage(suite: string): Promise<string> {
  const recipe = createHash('sha256')
    .update(init + build)
    .digest('hex');
  const image = join(cacheDirectory, `${suite}-${recipe.slice(0, 12)}`);
  if (existsSync(image)) return image;
  mkdirSync(cacheDirectory, { recursive: true });
  const work = mkdtempSync(`${image}.`);
  try {
    const source = `deb [signed-by=${debianKeyring}] ${await findMirror()} ${suite} main`;
    await run('unshare', ['--mount', 'sh', '-ec', build, 'sh', work, suite, source, init]);
    if (!existsSync(image)) renameSync(work, image);
    return image;
  } finally {
    rmSync(work, { recursive: true, force: true });
  }
}
