# Mounts a socket of this machine in a running container, in place of the socket that is mounted there (src/daemon/sockets/stale-mounts.ts).
# In Perl, because Node.js cannot make these system calls, and mount(8) cannot take its source from another mount namespace.
#
#   perl remount-socket.pl x64|arm64 SOCKET PID TARGET ro|rw
my ($architecture, $socket, $pid, $target, $mode) = @ARGV;
my %calls = (x64 => [308, 166, 165], arm64 => [268, 39, 40]);
my ($setns, $umount2, $mount) = @{ $calls{$architecture} or die "not supported on $architecture\n" };
my ($open_tree, $move_mount) = (428, 429);
my ($AT_FDCWD, $OPEN_TREE_CLONE, $MOVE_MOUNT_F_EMPTY_PATH, $CLONE_NEWNS) = (-100, 1, 4, 0x20000);
my ($MNT_DETACH, $UMOUNT_NOFOLLOW, $MS_RDONLY, $MS_REMOUNT, $MS_BIND) = (2, 8, 1, 0x20, 0x1000);
my $empty = '';

open(my $namespace, '<', "/proc/$pid/ns/mnt") or die "cannot open the mount namespace: $!\n";
my $tree = syscall($open_tree, $AT_FDCWD, $socket, $OPEN_TREE_CLONE);
$tree >= 0 or die "open_tree: $!\n";
syscall($setns, fileno($namespace), $CLONE_NEWNS) == 0 or die "setns: $!\n";
-S $target or die "$target is not a socket\n";
# The kernel mounts nothing on top of a deleted file.
syscall($umount2, $target, $MNT_DETACH | $UMOUNT_NOFOLLOW) == 0 or die "umount: $!\n";
syscall($move_mount, $tree, $empty, $AT_FDCWD, $target, $MOVE_MOUNT_F_EMPTY_PATH) == 0 or die "move_mount: $!\n";
$mode eq 'rw' or syscall($mount, 0, $target, 0, $MS_REMOUNT | $MS_BIND | $MS_RDONLY, 0) == 0 or die "mount: $!\n";
