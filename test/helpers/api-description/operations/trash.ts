import { type OperationGroups, ok } from '../operation.js';
import { output } from '../schema.js';

const path = 'Name, ID or ID prefix of the entry';

export const trashOperations: OperationGroups = {
  Trash: {
    'GET /shoal/trash': {
      id: 'listTrash',
      summary: 'List what was removed and can be restored',
      responses: ok(output('TrashList')),
    },
    'POST /shoal/trash/{id}/restore': {
      id: 'restoreFromTrash',
      summary: 'Restore an entry; of several with one name, the newest',
      path,
      responses: ok(output('TrashResult')),
    },
    'DELETE /shoal/trash/{id}': {
      id: 'deleteFromTrash',
      summary: 'Delete an entry permanently; of several with one name, all',
      path,
      responses: ok(output('TrashResult')),
    },
    'DELETE /shoal/trash': {
      id: 'emptyTrash',
      summary: "Delete all of the caller's entries permanently",
      responses: ok(output('TrashResult')),
    },
  },
};
