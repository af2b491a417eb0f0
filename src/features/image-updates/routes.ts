import { JSONBody, readJSON } from '../../api/http/request-body.js';
import { type Api, type RequestContext, requireManager } from '../../api/http/request-context.js';
import { sendJSON } from '../../api/http/response.js';
import type { Route } from '../../api/http/router.js';
import { resolveReference } from '../../api/objects/resolve-reference.js';
import { ShoalError } from '../../model/errors.js';
import { followModes, followsImage } from '../../model/service/image-following.js';
import { compareCodeUnits } from '../../model/text.js';
import type { Service } from '../../model/types.js';
import { askRegistriesNow } from './checks/ask-now.js';
import { imageLabels } from './labels.js';
import { type CheckedService, imageCheckPath } from './report/answers.js';
import { imageUpdateOf } from './report/image-update.js';

export const imageUpdateRoutes: readonly Route[] = [
  // It changes nothing, but uses the services' logins, and their share of a registry's limits.
  { method: 'POST', pattern: imageCheckPath, access: 'operators', handle: checkImages },
];

/** The dry run: asks the registries, and says what their answers would lead to. */
async function checkImages(api: Api, context: RequestContext): Promise<void> {
  const manager = requireManager(api);
  const body = new JSONBody((await readJSON(api, context)) ?? {});
  const [references, follow] = [body.strings('Services'), body.string('Follow')];
  if (follow !== '' && !followModes.some((mode) => mode === follow))
    throw new ShoalError('invalid-argument', `Follow: must be one of ${followModes.join(', ')}`);
  const view = await manager.read();
  const named = new Map(references.map((one) => resolveReference(view, 'Service', one)).map((one) => [one.ID, one]));
  const services = [...(named.size > 0 ? named.values() : view.list('Service'))]
    .map((service) => (follow === '' ? service : following(service, follow)))
    .filter(({ Spec }) => named.size > 0 || followsImage(Spec?.Labels));
  const found = await askRegistriesNow(
    { view, outside: manager.outside, now_ms: api.clock.now(), monotonic_ms: () => api.clock.monotonic() },
    services.map(withoutDoubt),
  );
  const now_ms = api.clock.now();
  const rows = services.map((service): CheckedService => {
    const Image = service.Spec?.TaskTemplate?.ContainerSpec?.Image ?? '';
    const ImageUpdate = imageUpdateOf(view, service, found.get(service.ID), now_ms) ?? {
      State: 'off',
      Message: `it has no label ${imageLabels.follow}, or "off"`,
      Image,
    };
    return { ID: service.ID, Name: service.Spec?.Name ?? '', ImageUpdate };
  });
  sendJSON(
    context,
    200,
    rows.sort((a, b) => compareCodeUnits(a.Name, b.Name)),
  );
}

function following(service: Service, follow: string): Service {
  const Spec = service.Spec!;
  return { ...service, Spec: { ...Spec, Labels: { ...Spec.Labels, [imageLabels.follow.name]: follow } } };
}

/** A node's image may only stand in for that of a registry that had failed. Updates wait until the leader knows; a report can ask at once. */
const withoutDoubt = (service: Service): Service =>
  service.ImageFallback ? { ...service, ImageFallback: { ...service.ImageFallback, IsOutdated: true } } : service;
