import type { Mutant } from '../mutants.js';

export const volumeMutants: Mutant[] = [
  {
    name: 'volumes that are reported only when a session begins',
    file: 'worker/node-worker.js',
    find: 'onChange: () => this.#reportVolumes()',
    replace: 'onChange: () => {}',
  },
  {
    name: 'a volume that is taken for removed when it has disappeared',
    file: 'manager/volumes/reported-volumes.js',
    find: 'if (removedNames.has(name) && !mayHaveMoved)',
    replace: 'if (true)',
  },
  {
    name: 'a task that creates its volume again before the node has reported',
    file: 'worker/tasks/task-container.js',
    find: 'this.task.ExpectedVolumes.length > 0',
    replace: 'false',
  },
  {
    name: 'a task on a node that lacks its shared volume',
    file: 'manager/volumes/unfit-nodes.js',
    find: "this.#isShared(mount) ? 'unshared' : undefined;\n        if",
    replace: 'undefined;\n        if',
  },
];

export const soleWriterMutants: Mutant[] = [
  {
    name: 'a successor that takes a silent node for a dead one',
    file: 'manager/volumes/sole-writer.js',
    find: '&& !isPoweredOff(node)',
    replace: '&& false',
  },
  {
    name: 'a lost writer that is forgotten with its slot or service',
    file: 'manager/reconcile/cleanup/task-removal.js',
    find: 'if (!isLostWriter(view, task))',
    replace: 'if (true)',
  },
];
