import { limitationTable } from '../../src/model/node/limitations.js';

export function limitationsPage(): string {
  const inCell = (text: string) => text.replace(/[|<]/g, '\\$&');
  const rows = Array.from(
    limitationTable,
    ([code, { effect, fix }]) => `| \`${code}\` | The node ${inCell(effect)}. | ${inCell(fix)} |`,
  );
  return `# Node limitations

Generated from the code by \`npm run docs\`.

A limitation is something that a node cannot do, for example because its kernel lacks a feature or a firewall blocks a port. Each node detects and reports
its own limitations.

## Show the limitations of a node

\`\`\`console
$ shoal node inspect --pretty node1
…
Limitations:
 - limits-not-enforced: the node does not enforce some resource limits
   Cause: the engine finds no cgroup controller for memory
   Fix: Enable the cgroup controller and reboot. For memory, add cgroup_enable=memory to the kernel command line.
…
\`\`\`

In JSON output, the field is \`Description.Limitations\`.

\`shoal status\` shows a limitation as the problem \`node-limited\` while a service depends on the missing capability. A fault that affects the whole node, such as
a firewall rule that drops cluster traffic, is always shown.

If the node retries a failed operation, it reports the limitation only when the failure has lasted 15 seconds. A published port that is already in use is
reported immediately.

## Silence a limitation warning

To accept a limitation, add the label \`shoal.accept.CODE=true\` to the node:

\`\`\`console
$ shoal node update --label-add shoal.accept.limits-not-enforced=true node1
node1
\`\`\`

\`shoal status\` no longer shows that limitation for the node, and \`shoal doctor\` shows it as a note.

## Limitation codes

| Code | Effect | Fix |
|---|---|---|
${rows.sort().join('\n')}
`;
}
