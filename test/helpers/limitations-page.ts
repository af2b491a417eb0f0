import { limitationTable } from '../../src/model/node/limitations.js';

export function limitationsPage(): string {
  const inCell = (text: string) => text.replace(/[|<]/g, '\\$&');
  const rows = Array.from(
    limitationTable,
    ([code, { effect, fix }]) => `| \`${code}\` | ${inCell(effect)} | ${inCell(fix)} |`,
  );
  return `# Limitations of nodes

Generated from the code by \`npm run docs\`.

A node reports what it cannot do, and why. \`shoal node inspect --pretty NODE\` lists that under "Limitations"; in JSON it is \`Description.Limitations\`.
\`shoal status\` raises the problem \`node-limited\` while a service relies on what is missing, and always for a fault of the whole node, such as its firewall.
A failure that the node retries is reported after 15 seconds; a published port that is in use, at once.
The node and all managers need Shoal 0.4.0.

To accept a limitation, label the node. \`shoal status\` then leaves it out, and \`shoal doctor\` shows it as a note:

    shoal node update --label-add shoal.accept.limits-not-enforced=true node2

| code | the node | fix |
|---|---|---|
${rows.sort().join('\n')}
`;
}
