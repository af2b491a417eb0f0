import { Page } from '../../../dashboard/components/page.js';
import { request } from '../../../dashboard/data/api.js';
import { useCluster } from '../../../dashboard/data/live-connection.js';
import { usePolled } from '../../../dashboard/data/polled.js';
import { pageAddress } from '../../../dashboard/data/route.js';
import { LogDecoder } from '../../../dashboard/service/logs/log-decoder.js';
import { LogText } from '../../../dashboard/service/logs/log-text.js';

const lines_max = 300;
const refresh_ms = 3_000;

/** The latest lines of all services of a stack. It polls, because a browser follows only six streams of one server. */
export function StackLogPage({ path: [stack = ''] }: { path: readonly string[] }) {
  const services = useCluster()
    .list('services')
    .filter((one) => one.stack === stack);
  const load = async (signal: AbortSignal) => {
    const lines = await Promise.all(services.map((service) => loadLines(service, signal)));
    return lines
      .flat()
      .sort((a, b) => (a.time < b.time ? 1 : -1))
      .slice(0, lines_max);
  };
  const { answer: lines, failure } = usePolled(load, () => false, [services.map(({ id }) => id).join()], refresh_ms);
  return (
    <Page title={`Logs of ${stack}`} parents={[{ title: stack, address: pageAddress('stacks', stack) }]}>
      <p class="muted">
        The latest {lines_max} lines, the newest first. The page of a service has all of its lines, and a search.
      </p>
      <p role="alert" class="problem">
        {failure}
      </p>
      <pre class="stack-log">
        {lines?.length === 0 && 'The services of this stack have written nothing yet.'}
        {lines?.map(({ service, time, raw }, at) => (
          <div key={at}>
            <a href={pageAddress('services', service.id, 'logs')} title={time}>
              {service.name}
            </a>{' '}
            <LogText line={raw} />
          </div>
        ))}
      </pre>
    </Page>
  );
}

async function loadLines(service: { id: string; name: string }, signal: AbortSignal) {
  const query = `stdout=1&stderr=1&timestamps=1&details=1&archive=1&tail=${lines_max}`;
  const response = await request('GET', `/services/${service.id}/logs?${query}`, { signal });
  const lines = new LogDecoder(true).push(new Uint8Array(await response.arrayBuffer()));
  return lines.reverse().map((line) => ({ ...line, service }));
}
