// project-files ORDER ROOT: see orders.ts. ROOT is the stack's directory, or for inspections the host's root directory.
import { framed, StreamReader } from '../../../model/async/stream-reader.js';
import { messageOf } from '../../../model/errors.js';
import { compareOnHost, inodeOnHost } from './compare-files.js';
import type { InstallerMessage, InstallerOrders } from './orders.js';
import { StackDirectory } from './stack-directory.js';

const [name, root] = process.argv.slice(2) as [keyof InstallerOrders, string];
const reader = new StreamReader(process.stdin);
const send = (message: InstallerMessage, done?: () => void) =>
  process.stdout.write(framed(Buffer.from(JSON.stringify(message))), done);

const directory = new StackDirectory(root, async function* (needs) {
  send({ needs });
  for (const _ of needs) yield await reader.frame();
});

const orders: InstallerOrders = {
  install: ({ mounts, owner }) => directory.install(mounts, owner),
  sweep: async ({ kept }) => directory.sweep(kept),
  identify: async ({ path }) => inodeOnHost(root, path),
  compare: async ({ path, entries }) => compareOnHost(root, path, entries),
};

void reader
  .frame()
  .then(async (order) => ({ outcome: await orders[name](JSON.parse(order.toString())) }))
  .catch((error) => ({ error: messageOf(error).replace(/\/proc\/self\/fd\/\d+\//g, '') }))
  .then((message) => send(message, () => process.exit()));
