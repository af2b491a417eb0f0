import { useEffect, useRef, useState } from 'preact/hooks';
import { Dialog } from '../../components/dialog.js';
import { useCluster } from '../../data/live-connection.js';
import { setQuery, useRoute } from '../../data/route.js';
import { mayAct } from '../../data/session.js';
import { MissingRole } from '../changes/change-dialog.js';

const parameter = 'shell';
const role = 'operate';

/** Opens a shell in a task; nothing for users who may not. */
export function ShellButton({ task }: { task: string }) {
  if (!mayAct(role)) return null;
  return (
    <button type="button" class="small" onClick={() => setQuery(parameter, task)}>
      Shell
    </button>
  );
}

/** The shell that the address names, if any. */
export function ShellDialog() {
  const cluster = useCluster();
  const id = useRoute().query.get(parameter) ?? '';
  if (id === '') return null;
  const close = () => setQuery(parameter, '');
  const task = cluster.get('tasks', id);
  const title = `Shell in ${task ? cluster.taskName(task) : id}`;
  if (!mayAct(role)) return <MissingRole title={title} role={role} onClose={close} />;
  return (
    <Dialog title={title} onClose={close} isWide>
      <Shell key={id} task={id} onClose={close} />
    </Dialog>
  );
}

function Shell({ task, onClose }: { task: string; onClose: () => void }) {
  const box = useRef<HTMLDivElement>(null);
  const [ending, setEnding] = useState('');
  useEffect(() => {
    let close = () => {};
    let isClosed = false;
    // The terminal is large, and most visits do without it.
    void import('./terminal.js').then(
      ({ openTerminal }) => {
        if (!isClosed) close = openTerminal(box.current!, task, setEnding);
      },
      () => setEnding('The terminal could not be loaded.'),
    );
    return () => {
      isClosed = true;
      close();
    };
  }, [task]);
  return (
    <>
      <div class="shell" ref={box} />
      <p role="status" class="shell-status">
        {ending === '' ? (
          <span class="muted">Select text to copy it. The shell ends when this is closed.</span>
        ) : (
          <>
            {ending}{' '}
            <button type="button" onClick={onClose}>
              Close
            </button>
          </>
        )}
      </p>
    </>
  );
}
