import { useState } from 'preact/hooks';
import { exactTime } from '../../data/format.js';
import { useCluster } from '../../data/live-connection.js';
import { pageAddress } from '../../data/route.js';
import type { ShownLine } from './log-decoder.js';

/** The whole of a line that the list cuts off, and where it comes from. */
export function LogLineDetails({ line, onClose }: { line: ShownLine; onClose: () => void }) {
  const cluster = useCluster();
  const task = cluster.get('tasks', line.task);
  const node = cluster.get('nodes', task?.node);
  const [isCopied, setCopied] = useState(false);
  const copy = async () => {
    await navigator.clipboard.writeText(line.text);
    setCopied(true);
  };
  return (
    <aside class="log-details" aria-label="The chosen line">
      <header>
        <span>
          {line.time !== '' && exactTime(line.time)}
          {task && ` · ${cluster.taskName(task)}`}
          {node && (
            <>
              {' on '}
              <a href={pageAddress('nodes', node.id)}>{node.name}</a>
            </>
          )}
          {line.isError && ' · standard error'}
        </span>
        <button type="button" class="plain" onClick={() => void copy()}>
          {isCopied ? 'Copied' : 'Copy'}
        </button>
        <button type="button" class="plain" aria-label="Close" onClick={onClose}>
          ✕
        </button>
      </header>
      <pre>{formatted(line.text)}</pre>
    </aside>
  );
}

/** JSON, which many programs write, with a field a line. */
function formatted(text: string): string {
  if (!/^\s*[{[]/.test(text)) return text;
  try {
    return JSON.stringify(JSON.parse(text), undefined, 2);
  } catch {
    return text;
  }
}
