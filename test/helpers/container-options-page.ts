import {
  type ContainerOption,
  containerOptions,
  refusedOptions,
} from '../../src/model/service/container-options/container-options.js';

const inCell = (text: string) => text.replaceAll('|', '\\|');

function row({ name, flag, kind, help, engineField, engineMajor }: ContainerOption): string {
  const version = engineMajor === undefined ? '' : `; Docker Engine ${engineMajor} or newer`;
  const field = engineField === '' ? 'the node itself' : `\`${engineField}\``;
  return `| \`${name}\` | \`--${flag}${kind === '' ? '' : ` ${kind}`}\` | ${inCell(help)}${version} | ${field} |`;
}

/** docs/reference/container-options.md */
export function containerOptionsPage(): string {
  const refused = [...refusedOptions].map(([label, reason]) => `| \`${label}\` | ${reason} |`);
  return `# Container options

Generated from the code by \`npm run docs\`.

Options of containers that Docker's service specification has no field for travel as labels of the service, so that every client keeps them. Set them by
their flag of \`shoal service create\` and \`shoal service update\`, or by the label, also with Docker's client:

    shoal service create --name vpn --device /dev/net/tun --shm-size 256m vpn
    docker service create --name vpn --label shoal.devices=/dev/net/tun --label shoal.shm-size=256m vpn

A label is named after the key of a compose file. A wrong value is refused with the label's name; changing one replaces the tasks. Nodes that do not know
an option never get a task with it.

| label | flag | meaning | engine |
|---|---|---|---|
${containerOptions.map(row).join('\n')}

## Values

| kind | form | example |
|---|---|---|
| on or off | \`true\`, \`false\` | \`shoal.privileged=true\` |
| size | bytes, or a number with k, m, g | \`shoal.shm-size=256m\` |
| list | entries with commas between them; a JSON array if an entry has a comma itself | \`shoal.devices=/dev/kvm,/dev/net/tun\` |
| map | a list of \`name=value\` | \`shoal.storage-opt=size=10g\` |
| GPUs | \`all\`, a number, what \`docker run --gpus\` takes, or a JSON array of requests as in a compose file | \`shoal.gpus=[{"driver":"nvidia","count":1,"capabilities":["gpu"]}]\` |
| hooks | a command line, or a JSON array of hooks as in a compose file | \`shoal.post-start=[{"command":"chown app /data","user":"root"}]\` |

In \`service update\`, lists have flags that end in \`-add\` and \`-rm\`; an empty value removes another option (\`--runtime ""\`).

## Networks

The options of one network are [labels](labels.md#networks-of-a-service) with its name in the cluster, or fields of \`--network\` (\`ip\`, \`ip6\`,
\`mac-address\`, \`link-local-ip\`, \`priority\`, \`gw-priority\`): \`--network name=lan,ip=10.0.5.20\`. All but the priorities need a service with one replica.

## Privileged containers

Some options let a container take over its node. Their tasks run only on nodes that allow it; elsewhere they wait, and \`shoal service ps\` shows why.

    shoal node update --label-add shoal.allow-privileged=true NODE

does it for one node, and \`shoal daemon --allow-privileged\` for the node that it runs on. These need it:

- \`shoal.privileged\`, \`shoal.devices\`, \`shoal.device-cgroup-rules\`
- \`host\` as \`shoal.pid\`, \`shoal.ipc\`, \`shoal.uts\`, \`shoal.userns-mode\` or \`shoal.cgroup\`
- \`systempaths=unconfined\` in \`shoal.security-opt\`
- annotations that begin with \`org.systemd.property.\` or \`run.oci.\`
- hooks with \`privileged\`

What Docker's Swarm mode runs anywhere needs no permission here either: capabilities, bind mounts, the host's network, \`seccomp=unconfined\`.

## GPUs

Where a node of the cluster announces GPUs as a [generic resource](daemon.md) (\`--node-generic-resource gpu=UUID\`), tasks with \`shoal.gpus\` run only on
such nodes. Otherwise any node may get them: add a placement constraint.

## Refused

| label | reason |
|---|---|
${refused.join('\n')}
`;
}
