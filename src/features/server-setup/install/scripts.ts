import { quoteShellWord } from '../../../model/shell-words.js';

/** Not in /tmp, which may be small, or forbid running programs. It is removed once the package is installed. */
const directory = '/var/cache/shoal-setup';
export const uploadedPackage = `${directory}/shoal.deb`;
/** Held while the package is checked or installed, which continues without its client. */
export const setupLock = '/run/shoal-setup.lock';
/** The unattended upgrades of a server's first boot take minutes. */
const lockAttempts_max = 900;

/** Reads the package from its input. It takes no lock: after a network failure, it can hang for hours. */
export const uploadScript = (sha256: string) => `set -e
mkdir -p ${directory} && cd ${directory}
rm -f part.*
trap 'rm -f part.$$' EXIT
cat >part.$$
echo "${sha256}  part.$$" | sha256sum --check --status || { echo 'the upload is incomplete or damaged' >&2; exit 1; }
mv part.$$ ${uploadedPackage}`;

const aptFunctions = `# apt's own DPkg::Lock::Timeout covers only one of its three locks.
when_unlocked() {
  attempts=0 announcer=
  until "$@" >output 2>&1 9>&-; do
    [ -z "$announcer" ] || kill $announcer 2>/dev/null || true
    reason=$(grep -Em1 'Could not get lock|locked by' output) || return 1
    [ $((attempts += 1)) -lt ${lockAttempts_max} ] || { cat output >&2; exit 1; }
    echo "progress: waiting for apt's lock$(echo "$reason" | sed -En 's/.* process (with pid )?([0-9])/, held by process \\2/p')" >&2
    sleep 1
    # An attempt that lasts has got the lock.
    (sleep 3; begin "$step") 9>&- &
    announcer=$!
  done
  [ -z "$announcer" ] || { kill $announcer 2>/dev/null; (begin "$step"); } || true
}
begin() { step=$1; echo "progress: $step" >&2; }
update_lists() {
  begin 'updating the package lists'
  # One broken repository need not matter.
  when_unlocked apt-get update -q || true
  update_errors=$(grep '^[EW]:' output || true)
}
fail() { { echo "$update_errors"; tail -n 15 output; } >&2; exit 1; }`;

/** The package's Node.js needs libatomic. If that is missing, unpacks it for `unpackedDoctorScript`: nothing is installed until the server has passed. */
export const libatomicScript = `set -e
if PATH=$PATH:/sbin ldconfig -p | grep -q libatomic.so.1; then exit; fi
exec </dev/null 9>${setupLock} && flock 9
cd ${directory}
${aptFunctions}
update_lists
rm -rf libatomic libatomic1_*.deb
when_unlocked apt-get download -q -o APT::Sandbox::User=root libatomic1 || fail
dpkg-deb --extract libatomic1_*.deb libatomic`;

/** Prints the diagnosis of the package's own doctor, without installing it. */
export const unpackedDoctorScript = `set -e
exec 9>${setupLock} && flock 9
cd ${directory}
trap 'rm -rf tree' EXIT
dpkg-deb --extract ${uploadedPackage} tree
cp tree/etc/default/shoal defaults
[ ! -d libatomic ] || export LD_LIBRARY_PATH="$(echo "$PWD"/libatomic/usr/lib/*-linux-gnu)"
diagnosis=$("$PWD/tree/usr/bin/shoal" --host "unix://$PWD/no-daemon.sock" doctor --format json) || [ -n "$diagnosis" ]
printf %s "$diagnosis"`;

/**
 * apt writes to a file, and without a terminal nothing sends it SIGHUP, so it survives the end of the connection. The script then ends at its next
 * line of progress.
 */
export const aptScript = (needsEngine: boolean) => `set -e
exec </dev/null 9>${setupLock} && flock 9
cd ${directory}
# needrestart would restart other services unasked.
export DEBIAN_FRONTEND=noninteractive NEEDRESTART_SUSPEND=1

${aptFunctions}
status_of() { dpkg-query --show --showformat='\${db:Status-Status}' "$1" 2>/dev/null || true; }
if_available() { if apt-cache policy "$1" | grep -q 'Candidate: [0-9]'; then echo "$1"; fi; }

update_lists

# The daemon gives its socket to this group, and may start before the engine is configured.
groupadd --system --force docker
[ -e /etc/default/shoal ] || cp defaults /etc/default/shoal
grep -q '^ *SHOAL_ACCEPT_UPGRADES=' /etc/default/shoal || printf '\\nSHOAL_ACCEPT_UPGRADES=yes\\n' >>/etc/default/shoal

apt_install() {
  when_unlocked apt-get install -qy --no-remove --allow-downgrades -o Dpkg::Use-Pty=0 -o Dpkg::Options::=--force-confold "$@"
}

begin 'installing with apt'
# Continues after a dpkg that was killed. apt repairs dependencies only when it is given no package.
[ "$(status_of shoal)" != half-installed ] || when_unlocked dpkg --unpack ${uploadedPackage} || true
when_unlocked dpkg --force-confold --configure --pending || apt_install --fix-broken --no-install-recommends || true
# On its own, because what it recommends can be a real-time kernel.
apt_install --no-install-recommends $(if_available wireguard-tools) || fail
apt_install --no-install-recommends $(if_available git) $(if_available openssh-client) $(if_available ca-certificates) || fail
# The engine needs what it recommends, such as AppArmor's parser. Debian 13 has its client in a package of its own.
apt_install ${needsEngine ? '--install-recommends docker.io $(if_available docker-cli)' : '--no-install-recommends'} ${uploadedPackage} || fail
# Some images forbid packages to start their services.
systemctl start shoal
rm -rf ${directory}`;

/** Prints the Debian package that is installed. It needs no root. */
export const repackScript = (version: string) => `set -e
grep -qF ${quoteShellWord(`"version": "${version}"`)} /usr/lib/shoal/package.json ||
  { echo 'the daemon does not run the installed version: run "shoal upgrade" there' >&2; exit 1; }
changed=$(dpkg --verify shoal | grep ' /usr/\\(bin\\|lib\\)/' || true)
[ -z "$changed" ] || { echo "installed files have been changed: $changed" >&2; exit 1; }
work=$(mktemp -d -p /var/tmp)
trap 'rm -rf "$work"' EXIT
mkdir -p "$work/tree/etc/default" && cd "$work"
# Small installations leave out man pages.
dpkg --listfiles shoal | sed -n 's|^/usr/|usr/|p' | tar -C / --no-recursion --ignore-failed-read -cf - -T - 2>/dev/null | tar -C tree -xf -
cp -R /usr/lib/shoal/debian tree/DEBIAN
mv tree/DEBIAN/shoal tree/etc/default/
SOURCE_DATE_EPOCH=$(stat -c %Y /usr/lib/shoal/package.json) dpkg-deb --root-owner-group -Zgzip -z1 --build tree shoal.deb >/dev/null
cat shoal.deb`;
