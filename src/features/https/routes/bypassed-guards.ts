import type { HttpRoute } from '../../../model/types.js';

const guards: Record<string, (route: HttpRoute) => boolean> = {
  'authentication (--http-passwords or --http-forward-auth)': ({ Steps }) =>
    Steps.some((step) => step.Passwords || step.ForwardAuth),
  'IP allow list (--http-allow)': ({ Steps }) => Steps.some((step) => step.Allowed || step.AllowedSources),
};

export const guardsOf = (route: HttpRoute): string[] => Object.keys(guards).filter((name) => guards[name]!(route));

/** What protects the router, and not the route. */
export function guardMissingFrom(route: HttpRoute, router: HttpRoute): string | undefined {
  const lacking = Object.entries(guards).filter(([, has]) => !has(route));
  if (router.Refusal && (router.Plain || router.Secure) && lacking.length === Object.keys(guards).length)
    return 'unsupported settings, which may be access control';
  return lacking.find(([, has]) => has(router))?.[0];
}

/** The routes of Shoal's labels that take the requests of a Traefik router, of the same service or of a file, and lack its access control. */
export function bypassedGuards(routes: readonly HttpRoute[]): { route: HttpRoute; text: string }[] {
  const routers = Map.groupBy(
    routes.filter(({ Source }) => Source === 'traefik'),
    ({ ID, ServiceID }) => (ID.includes('@file') ? 'files' : ServiceID),
  );
  return routes.flatMap((route) => {
    if (route.Source !== 'shoal' || !route.Backend) return [];
    const lost = [route.ServiceID, 'files']
      .flatMap((owner) => routers.get(owner) ?? [])
      .map((router) => replaces(route, router) && guardMissingFrom(route, router))
      .find(Boolean);
    if (!lost) return [];
    const text = `the shoal.http labels of ${route.ServiceName} replace the Traefik router for ${route.Hosts[0]}, and lack its ${lost}`;
    return { route, text };
  });
}

/** A narrower path than the router's is taken as an intended exception. */
const replaces = ({ Hosts, Match, Priority }: HttpRoute, router: HttpRoute) =>
  router.Hosts.includes(Hosts[0]!) && Priority >= router.Priority && (!Match || Match.Value === router.Match?.Value);

export const bypassRemedy =
  "Protect the route, or remove the Traefik router, or use only Traefik's labels for this host";
