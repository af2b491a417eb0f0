import type { Route } from '../../api/http/router.js';
import { createReceiver, inspectReceiver, listReceivers, removeReceiver, updateReceiver } from './api/receivers.js';
import { testReceiver } from './api/test-receiver.js';

/** A receiver learns the problems of all stacks, and makes the leader send requests to any address. */
const access = 'admins';
const write = { access, supportsDryRun: true } as const;

export const receiverRoutes: readonly Route[] = [
  { method: 'GET', pattern: '/shoal/receivers', access, handle: listReceivers },
  { method: 'GET', pattern: '/shoal/receivers/{id}', access, handle: inspectReceiver },
  { method: 'POST', pattern: '/shoal/receivers/create', ...write, handle: createReceiver },
  { method: 'POST', pattern: '/shoal/receivers/{id}/update', ...write, handle: updateReceiver },
  { method: 'POST', pattern: '/shoal/receivers/{id}/test', ...write, handle: testReceiver },
  { method: 'DELETE', pattern: '/shoal/receivers/{id}', ...write, handle: removeReceiver },
];
