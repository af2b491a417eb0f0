/** The files in the node's folder for upgrades. The daemon that reads them is newer than the one that wrote them, so they stay as they are. */
export const upgradeFiles = {
  /** What is known of the package that the node holds. */
  held: 'held.json',
  /** The same of the package whose installation began last. */
  lastInstall: 'install.json',
  script: 'install.sh',
  output: 'output.log',
  /** The script's, once it has ended. */
  exitCode: 'exit-code',
} as const;

/** apt takes a file only by its ending. */
export const packageFileOf = (kind: string) => (kind === 'deb' ? 'package.deb' : 'package.tar.gz');

/**
 * Installs the package as an operator would, outside the daemon's confinement. Arguments: the kind, the prefix of the installation, the daemon's
 * address, and flags for `shoal upgrade`.
 */
export const installScript = `kind=$1 prefix=$2 host=$3
shift 3
cd "$(dirname "$0")" || exit
exec </dev/null >${upgradeFiles.output} 2>&1

install_deb() {
  # The package's postinst runs the upgrade. needrestart would restart other services unasked, the engine among them.
  export SHOAL_UPGRADE_FLAGS="$*" DEBIAN_FRONTEND=noninteractive NEEDRESTART_SUSPEND=1
  case $(dpkg-query --show --showformat='\${Status}' shoal) in
    # apt waits for its lock, fetches new dependencies and respects a hold, but cannot reinstall what is half-configured.
    hold* | *' installed')
      apt-get install -qq --reinstall --no-remove --no-install-recommends -o DPkg::Lock::Timeout=60 -o Dpkg::Use-Pty=0 \\
        -o Dpkg::Options::=--force-confold -o APT::Sandbox::User=root ./${packageFileOf('deb')} ;;
    *) dpkg --force-confold --install ${packageFileOf('deb')} ;;
  esac
}

# Writes the package's files below $1 to disk. A power cut could otherwise leave them empty, with no daemon to repair them.
flush() { (cd "$new" && find . ! -type l -print0) | (cd "$1" && xargs -0 sync); }

install_tar() {
  # Unpacked beside the installation first, which a full disk would otherwise leave in pieces. Links take no room, but need one file system.
  new=$prefix/lib/.shoal-new
  rm -rf "$new"
  mkdir "$new" && tar -C "$new" -xzf ${packageFileOf('tar')} && flush "$new" &&
    { cp -RlP --remove-destination "$new"/* "$prefix" 2>/dev/null || tar -C "$prefix" -xzf ${packageFileOf('tar')}; } && flush "$prefix"
  unpacked=$?
  rm -rf "$new"
  [ $unpacked = 0 ] && "$prefix/bin/shoal" \${host:+-H "$host"} upgrade --quiet "$@"
}

"install_$kind" "$@"
code=$?
[ $code != 0 ] || rm -f ${upgradeFiles.held} ${packageFileOf('deb')} ${packageFileOf('tar')}
echo $code >${upgradeFiles.exitCode}.new && sync ${upgradeFiles.exitCode}.new && mv ${upgradeFiles.exitCode}.new ${upgradeFiles.exitCode}
`;
