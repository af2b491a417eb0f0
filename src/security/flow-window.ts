import type { Http2Stream } from 'node:http2';

/** What may be on its way at a time: enough for 1 Gbit/s at a distance of 60 ms. */
const window_bytes = 8 * 1024 * 1024;

/**
 * Lets the caller have more on its way than the 64 KiB of HTTP/2, which would allow 2 MB/s at a distance of 30 ms. The servers of grpc-js have no
 * option for that, so this goes to the connection below the call and its interceptors. Returns whether it was found.
 */
export function widenWindow(call: object): boolean {
  type Layer = { nextCall?: Layer; stream?: Http2Stream };
  let layer = (call as { call?: Layer }).call;
  while (layer?.nextCall !== undefined) layer = layer.nextCall;
  const session = layer?.stream?.session;
  if (session === undefined || session.destroyed) return false;
  session.settings({ initialWindowSize: window_bytes });
  session.setLocalWindowSize(window_bytes);
  return true;
}
