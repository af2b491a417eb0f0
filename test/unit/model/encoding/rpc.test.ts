import assert from 'node:assert/strict';
import * as grpc from '@grpc/grpc-js';
import { encodeOnce, serviceClient, serviceDefinition } from '../../../../src/model/encoding/rpc.js';
import type { ToNode } from '../../../../src/model/types.js';

describe('a message of an RPC service', () => {
  const { responseSerialize: serialize, responseDeserialize: deserialize } = serviceDefinition('Dispatcher').Session!;
  const routes = () => ({ Routes: { Full: true, Revision: 7, Routes: [{ ID: 'tcp/8080', ServiceName: 'web' }] } });

  it('is encoded once when it is marked as sent to many nodes', () => {
    const message = encodeOnce(routes());
    const bytes = serialize(message);
    for (let at = 0; at < 1000; at++) assert.equal(serialize(message), bytes);
    assert.equal((deserialize(bytes) as ToNode).Routes?.Routes[0]?.ServiceName, 'web');
    assert.deepEqual(serialize(routes()), bytes);
  });

  it('is otherwise encoded each time it is sent', () => {
    const message = routes();
    const before = serialize(message);
    message.Routes.Revision = 8;
    assert.notDeepEqual(serialize(message), before);
  });
});

describe('a client of a service', () => {
  it('keeps no statistics of its messages', async () => {
    const client = serviceClient('Dispatcher', '127.0.0.1:1', grpc.credentials.createInsecure()); // connects only with a call
    const request = { channel_id: String(client.getChannel().getChannelzRef().id) };
    const code = await new Promise((resolve) => {
      grpc.getChannelzHandlers().GetChannel({ request } as never, (error) => resolve(error?.code));
    });
    client.close();
    assert.equal(code, grpc.status.NOT_FOUND);
  });
});
