import { dnsClaimsOf, requestedSubnetsOf } from '../../manager/access/claims.js';
import { credentialUsesOf } from '../../manager/access/cluster-credentials.js';
import { awaitsApproval, rightsForService } from '../../manager/access/required-rights.js';
import { type FeatureStatus, serviceProblem } from '../../manager/status/judgement.js';
import { imageNameOf } from '../../model/service/image-pin.js';
import { networkAttachmentsOf } from '../../model/service/service-networks.js';
import { stackOf } from '../../model/service/stack-label.js';
import type { Service } from '../../model/types.js';
import { type View, wholeView } from '../../store/view.js';
import type {} from './problem-codes.js';

export const isolationStatus: FeatureStatus = {
  judge(found, { view, service }) {
    const privileges = awaitsApproval(service) ? privilegesOf(wholeView(view), service) : [];
    if (privileges.length === 0) return found;
    const notice = serviceProblem('token-privileges', service, {
      Severity: 'warning',
      Message: `${service.Spec!.Name} was changed with an access token, and has settings that can affect other stacks or its node`,
      Details: `These now need the role admin: ${privileges.join(', ')}.`,
      Remedy: 'Remove them. To keep them, update the service as an administrator, which ends this note.',
      Command: `shoal service update --detach ${service.Spec!.Name}`,
    });
    return { ...found, notices: [...found.notices, notice] };
  },
};

/** Without values, since those of log options may be credentials. */
function privilegesOf(view: View, service: Service): string[] {
  const [spec, stack] = [service.Spec!, stackOf(service)];
  const stacks = service.HasLabelsOfStackToken ? stack : '';
  const own = networkAttachmentsOf(spec)
    .flatMap(({ Target }) => view.get('Network', Target) ?? [])
    .filter((network) => stackOf(network) === stack);
  const domains = dnsClaimsOf(spec).filter(
    ({ Value, networkID }) => stacks !== '' && Value.includes('.') && !own.some(({ ID }) => ID === networkID),
  );
  return [
    ...[...rightsForService(view, stacks, spec).privileges, ...credentialUsesOf(view, spec)].map(
      (one) => one.split('=')[0]!,
    ),
    ...own.flatMap(requestedSubnetsOf).map((subnet) => `the subnet ${subnet}`),
    ...domains.map(({ Value }) => `the DNS name ${Value}`),
    ...(stacks !== '' && runsBuildOfOthers(view, service) ? [`the image ${imageNameOf(spec)}`] : []),
  ];
}

/** Only nodes know what an image was built for. The build of the service STACK_KEY is usually named STACK-KEY. */
function runsBuildOfOthers(view: View, service: Service): boolean {
  if (!service.Spec?.TaskTemplate?.ImagePin?.Images.length) return false;
  const [name = ''] = imageNameOf(service.Spec).split(':');
  return [...name.matchAll(/-/g)].some(({ index }) => {
    const owner = view.byName('Service', `${name.slice(0, index)}_${name.slice(index + 1)}`);
    return owner !== undefined && stackOf(owner) !== stackOf(service);
  });
}
