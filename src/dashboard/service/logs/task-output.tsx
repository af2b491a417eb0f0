import type { Problem } from '../../../model/status/report.js';
import { LastLines } from './last-lines.js';

/** The output that the cluster has stored of a failure, or else the end of the task's log. */
export function TaskOutput({ task, excerpts }: { task: string | undefined; excerpts: Problem['Excerpts'] }) {
  if (excerpts === undefined) return task === undefined ? null : <LastLines task={task} />;
  return (
    <>
      {excerpts.map(({ Title, Lines }) => (
        <div key={Title}>
          <p class="muted">{Title}</p>
          {Lines.length > 0 && <pre class="last-lines">{Lines.join('\n')}</pre>}
        </div>
      ))}
    </>
  );
}
