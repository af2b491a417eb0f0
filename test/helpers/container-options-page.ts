import {
  type ContainerOption,
  containerOptions,
  refusedOptions,
} from '../../src/model/service/container-options/container-options.js';

const inCell = (text: string) => text.replaceAll('|', '\\|');

/** Docker's manual explains the option: the engine gets it as it is, and services add no values or conditions. */
const isAsInDocker = ({ engineField, engineMajor, help }: ContainerOption) =>
  engineField !== '' && engineMajor === undefined && !/service:|replica/.test(help);

const names = ({ name, flag }: ContainerOption) => `| \`${name}\` | \`--${flag}\` |`;

function explained(option: ContainerOption): string {
  const version = option.engineMajor === undefined ? '' : `; Docker Engine ${option.engineMajor} or newer`;
  return `${names(option)} ${inCell(option.help)}${version} |`;
}

/** docs/reference/container-options.md */
export function containerOptionsPage(): string {
  const refused = [...refusedOptions].map(([label, reason]) => `- \`${label}\` ${reason}.`);
  return `# Container options

Generated from the code by \`npm run docs\`.

\`shoal service create\` and \`update\` have the flags of \`docker run\` that Docker's services lack. They are stored as labels, which any client can set:

    shoal service create --name vpn --device /dev/net/tun --shm-size 256m vpn
    docker service create --name vpn --label shoal.devices=/dev/net/tun --label shoal.shm-size=256m vpn

Changing one replaces the tasks. Nodes that do not know an option never get a task with it.

| label | flag | meaning |
|---|---|---|
${containerOptions
  .filter((option) => !isAsInDocker(option))
  .map(explained)
  .join('\n')}

These mean the same as for \`docker run\`:

| label | flag |
|---|---|
${containerOptions.filter(isAsInDocker).map(names).join('\n')}

## Values

Labels take the values of their flags, and \`true\` or \`false\` for a switch. Lists have commas between their entries, or are a JSON array if an entry has a comma
itself. GPUs and hooks may also be a JSON array as in a compose file: \`shoal.post-start=[{"command":"chown app /data","user":"root"}]\`.

In \`service update\`, lists have flags that end in \`-add\` and \`-rm\`; an empty value removes another option (\`--runtime ""\`).

## Networks

The options of one network are [labels](labels.md#networks-of-a-service) with its name in the cluster, or fields of \`--network\` (\`ip\`, \`ip6\`,
\`mac-address\`, \`link-local-ip\`, \`priority\`, \`gw-priority\`): \`--network name=lan,ip=10.0.5.20\`. All but the priorities need a service with one replica.

## Privileged containers

Tasks with options that could take over their node wait for a node that allows them, by \`shoal daemon --allow-privileged\` or by a label:

    shoal node update --label-add shoal.allow-privileged=true NODE

These options need that:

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

${refused.join('\n')}
`;
}
