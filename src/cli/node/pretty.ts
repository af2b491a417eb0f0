import type { Node } from '../../model/api-types.js';
import { limitationRow } from '../../model/node/limitations.js';
import { capital } from '../../model/text.js';
import { labelLines } from '../base/output/labels.js';
import { section } from '../base/output/section.js';
import { formatBytes, formatCpus, formatTime } from '../base/output/units.js';

/** Formats a node as `docker node inspect --pretty` does. */
export function describeNode(node: Node): string {
  const { Description: description = {}, ManagerStatus: manager } = node;
  const lines = [
    `ID:\t\t\t${node.ID ?? ''}`,
    ...(node.Spec?.Name ? [`Name:\t\t\t${node.Spec.Name}`] : []),
    ...labelLines('Labels:', node.Spec?.Labels),
    `Hostname:              \t${description.Hostname ?? ''}`,
    `Joined at:             \t${formatTime(node.CreatedAt)}`,
    'Status:',
    ` State:\t\t\t${capital(node.Status?.State)}`,
    ...(node.Status?.Message ? [` Message:\t\t${node.Status.Message}`] : []),
    ` Availability:         \t${capital(node.Spec?.Availability)}`,
    ...(node.Status?.Addr ? [` Address:\t\t${node.Status.Addr}`] : []),
    ...limitationLines(node),
  ];
  if (manager) {
    lines.push(
      'Manager Status:',
      ` Address:\t\t${manager.Addr ?? ''}`,
      ` Raft Status:\t\t${capital(manager.Reachability)}`,
    );
    lines.push(` Leader:\t\t${manager.Leader ? 'Yes' : 'No'}`);
  }
  lines.push(
    'Platform:',
    ` Operating System:\t${description.Platform?.OS ?? ''}`,
    ` Architecture:\t\t${description.Platform?.Architecture ?? ''}`,
    'Resources:',
    ` CPUs:\t\t\t${formatCpus(description.Resources?.NanoCPUs ?? 0)}`,
    ` Memory:\t\t${formatBytes(description.Resources?.MemoryBytes ?? 0)}`,
    ...pluginLines(node),
    `Engine Version:\t\t${description.Engine?.EngineVersion ?? ''}`,
    ...labelLines('Engine Labels:', description.Engine?.Labels),
  );
  const tls = description.TLSInfo;
  if (tls?.TrustRoot) {
    lines.push('TLS Info:', ' TrustRoot:', tls.TrustRoot);
    lines.push(
      ` Issuer Subject:\t${tls.CertIssuerSubject ?? ''}`,
      ` Issuer Public Key:\t${tls.CertIssuerPublicKey ?? ''}`,
    );
  }
  return `${lines.join('\n')}\n`;
}

function pluginLines(node: Node): string[] {
  const byType = Map.groupBy(node.Description?.Engine?.Plugins ?? [], ({ Type = '' }) => Type);
  const namesOf = (type: string) => byType.get(type)!.map(({ Name }) => Name);
  const lines = [...byType.keys()].sort().map((type) => `${type}:\t\t${namesOf(type).join(', ')}`);
  return section('Plugins:', lines);
}

function limitationLines(node: Node): string[] {
  const lines = (node.Description?.Limitations ?? []).flatMap(({ Code = '', Reason = '' }) => {
    const { effect, fix } = limitationRow(Code);
    return [` - ${Code}: the node ${effect}`, `   Cause: ${Reason}`, `   Fix: ${fix}`];
  });
  return lines.length === 0 ? [] : ['Limitations:', ...lines];
}
