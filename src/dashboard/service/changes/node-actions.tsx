import { useState } from 'preact/hooks';
import type { NodeRow } from '../../../api/dashboard/live-data.js';
import { stringifyJSON } from '../../../model/encoding/exact-json.js';
import { setQuery, useRoute } from '../../data/route.js';
import { mayAct, session } from '../../data/session.js';
import { loadNode, type NodeObject } from '../api-objects.js';
import { ChangeDialog } from './change-dialog.js';
import { drainRequest } from './drain-request.js';
import type { ChangeRequest } from './send-change.js';

const parameter = 'change';
const role = 'operate';

/** By the availability that each leads to. */
const nodeChanges = {
  drain: {
    label: 'Drain',
    title: 'Drain',
    done: 'Drained',
    hint: 'Running tasks move to other nodes, and this node gets no new tasks.',
  },
  pause: {
    label: 'Pause',
    title: 'Pause',
    done: 'Paused',
    hint: 'Running tasks stay, but this node gets no new tasks.',
  },
  active: {
    label: 'Activate',
    title: 'Activate',
    done: 'Activated',
    hint: 'This node accepts new tasks again.',
  },
};
type Availability = keyof typeof nodeChanges;

const setAvailability =
  (Availability: Availability) =>
  ({ ID, Spec }: NodeObject): ChangeRequest => ({
    method: 'POST',
    path: `/nodes/${ID}/update`,
    body: { ...Spec, Availability },
  });

/** The buttons that take tasks off a node, or let it have some, for users who may. */
export function NodeActions({ node }: { node: NodeRow }) {
  const open = useRoute().query.get(parameter) ?? '';
  const names = Object.keys(nodeChanges) as Availability[];
  // Nodes belong to no stack, so who is limited to some may not change them.
  const offered = mayAct(role) && session.value?.stack === '' ? names.filter((name) => name !== node.availability) : [];
  const chosen = names.find((name) => name === open);
  const [movesData, setMovesData] = useState(true);
  const requestOf = (availability: Availability) => (object: NodeObject) =>
    availability === 'drain' ? drainRequest(object, movesData) : setAvailability(availability)(object);
  return (
    <>
      {offered.length > 0 && (
        <div class="actions" role="toolbar" aria-label="Change this node">
          {offered.map((name) => (
            <button key={name} type="button" onClick={() => setQuery(parameter, name)}>
              {nodeChanges[name].label}
            </button>
          ))}
        </div>
      )}
      {chosen && (
        <ChangeDialog<NodeObject>
          key={chosen}
          change={{
            title: `${nodeChanges[chosen].title} ${node.name}`,
            role,
            load: () => loadNode(node.id),
            isSame: (before, after) => stringifyJSON(before.Spec) === stringifyJSON(after.Spec),
          }}
          request={requestOf(chosen)}
          requestKey={`${chosen} ${movesData}`}
          action={nodeChanges[chosen].label}
          done={`${nodeChanges[chosen].done}: ${node.name}`}
          onClose={() => setQuery(parameter, '')}
        >
          {() => (
            <>
              <p>{nodeChanges[chosen].hint}</p>
              {chosen === 'drain' && (
                <label class="choice">
                  <input type="checkbox" checked={movesData} onChange={() => setMovesData(!movesData)} />
                  Move volumes too. Otherwise their tasks stop and wait for the node, as for a reboot.
                </label>
              )}
            </>
          )}
        </ChangeDialog>
      )}
    </>
  );
}
