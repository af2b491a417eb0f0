import type { HostLayout } from '../layout.js';

/** Sets `$cgroup` to the directory of the daemon's cgroup. It is beside those of the host's containers, and is removed with them. */
export function findDaemonCgroupScript({ cgroupParent }: HostLayout): string {
  return `cgroup=/sys/fs/cgroup/${cgroupParent}/daemon
[ -e /sys/fs/cgroup/cgroup.controllers ] || cgroup=/sys/fs/cgroup/memory/${cgroupParent}/daemon`;
}

/** Puts the shell, and so the daemon that it starts, into a cgroup with a memory limit and without swap. The shell exits if that fails. */
export function memoryLimitScript(host: HostLayout, limit_bytes: number | undefined): string {
  if (limit_bytes === undefined) return '';
  return `set -e
${findDaemonCgroupScript(host)}
mkdir -p $cgroup
if [ -e $cgroup/cgroup.controllers ]; then
  echo +memory >$cgroup/../../cgroup.subtree_control
  echo +memory >$cgroup/../cgroup.subtree_control
  echo ${limit_bytes} >$cgroup/memory.max
  [ ! -e $cgroup/memory.swap.max ] || echo 0 >$cgroup/memory.swap.max
else
  echo ${limit_bytes} >$cgroup/memory.limit_in_bytes
  echo 0 >$cgroup/memory.swappiness
fi
echo $$ >$cgroup/cgroup.procs`;
}
