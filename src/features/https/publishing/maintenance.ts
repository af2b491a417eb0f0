import { showsMaintenancePage } from '../../../model/service/downtime.js';
import { stackOf } from '../../../model/service/stack-label.js';
import type { HttpRoute } from '../../../model/types.js';
import type { View } from '../../../store/view.js';

const retryAfter_s_default = 60;

const builtInPage = `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta name="color-scheme" content="light dark">
<title>Down for maintenance</title>
<body style="font: 1.1rem/1.5 system-ui, sans-serif; margin: 25vh 1.5rem 0; text-align: center">
<h1>Down for maintenance</h1>
<p>This site is temporarily unavailable. Please try again later.</p>
</body>
</html>
`;

/** The route as proxies get it. */
export function withMaintenance(view: View, route: HttpRoute): HttpRoute {
  const service = view.get('Service', route.ServiceID);
  if (!service || !showsMaintenancePage(service)) return route;
  const withPage = [service, ...view.list('Service')].find(
    (one) => one.Maintenance?.Page && stackOf(one) === stackOf(service),
  );
  return {
    ...route,
    Backend: null,
    Maintenance: {
      Page: withPage?.Maintenance?.Page ?? builtInPage,
      RetryAfterSeconds: service.Maintenance?.RetryAfterSeconds || retryAfter_s_default,
    },
  };
}
