import code from 'undici/lib/llhttp/llhttp-wasm.js';
import { type HeaderList, isHopByHop, withoutNamedBy } from '../header-lists.js';

// Answers are parsed by undici's build of llhttp. undici's client around it costs two turns of the event loop and a timer for each request,
// and a new buffer for each read.

interface Llhttp {
  memory: { buffer: ArrayBuffer };
  malloc(bytes: number): number;
  llhttp_alloc(type: number): number;
  llhttp_free(parser: number): void;
  llhttp_execute(parser: number, at: number, bytes: number): number;
  llhttp_finish(parser: number): number;
  llhttp_get_error_pos(parser: number): number;
  llhttp_should_keep_alive(parser: number): number;
}
declare const WebAssembly: {
  Module: new (code: Uint8Array) => object;
  Instance: new (module: object, imports: object) => { exports: Llhttp };
};

const ofResponses = 2;
const [proceed, skipBody, refuse, pausedByUpgrade] = [0, 1, -1, 22];

/** All connections to tasks read into it, and are done with it before the next read. */
export const readBuffer = Buffer.allocUnsafeSlow(256 * 1024);
const latin1 = (start: number, end: number) => readBuffer.toString('latin1', start, end);

let current: AnswerParser;
const llhttp = new WebAssembly.Instance(new WebAssembly.Module(code), {
  env: {
    wasm_on_url: () => proceed,
    wasm_on_status: (_: number, _at: number, bytes: number) => current.count(bytes),
    wasm_on_message_begin: () => (current.isComplete ? refuse : proceed),
    wasm_on_header_field: (_: number, at: number, bytes: number) => current.onName(at - input, bytes),
    wasm_on_header_value: (_: number, at: number, bytes: number) => current.onValue(at - input, bytes),
    wasm_on_headers_complete: (_: number, status: number, upgrade: number) => current.onHead(status, upgrade === 1),
    wasm_on_body: (_: number, at: number, bytes: number) => current.onBody(at - input, bytes),
    wasm_on_message_complete: () => current.onComplete(),
  },
}).exports;
const input: number = llhttp.malloc(readBuffer.length);
let memory = new Uint8Array(llhttp.memory.buffer);

/** The answers on one connection. `parse` leaves what it has found in the fields, so that nothing else runs while llhttp does. */
export class AnswerParser {
  /** 0 until the final head is complete. */
  status = 0;
  headers: HeaderList = [];
  /** The part of `readBuffer` that is body. */
  bodyStart = 0;
  bodyEnd = 0;
  isComplete = true;
  keepsConnection = false;
  /** Of the head, and then of the trailers. */
  private fields: HeaderList = [];
  private head_bytes = 0;
  private isToHead = false;
  private readonly pointer = llhttp.llhttp_alloc(ofResponses);

  constructor(private readonly head_bytes_max: number) {}

  expect(method: string): void {
    this.status = this.head_bytes = 0;
    this.isComplete = false;
    this.isToHead = method === 'HEAD';
    if (this.fields.length > 0) this.fields = [];
  }

  get trailers(): HeaderList | undefined {
    return this.fields.length > 0 ? endToEnd(this.fields, false) : undefined;
  }

  /** Takes the first `bytes` of `readBuffer`. False: they are not HTTP, or more than was asked for. */
  parse(bytes: number): boolean {
    current = this;
    this.bodyStart = this.bodyEnd = 0;
    if (memory.length === 0) memory = new Uint8Array(llhttp.memory.buffer); // it has grown
    readBuffer.copy(memory, input, 0, bytes);
    const result = llhttp.llhttp_execute(this.pointer, input, bytes);
    if (result !== pausedByUpgrade) return result === proceed;
    this.bodyStart = llhttp.llhttp_get_error_pos(this.pointer) - input;
    this.bodyEnd = bytes;
    return this.status === 101;
  }

  /** The task has closed the connection, which ends an answer that has no length. */
  finish(): void {
    current = this;
    llhttp.llhttp_finish(this.pointer);
  }

  free(): void {
    llhttp.llhttp_free(this.pointer);
  }

  count(bytes: number): number {
    this.head_bytes += bytes;
    return this.head_bytes > this.head_bytes_max ? refuse : proceed;
  }

  onName(at: number, bytes: number): number {
    const { fields } = this;
    if (fields.length % 2 === 0) fields.push(latin1(at, at + bytes));
    else fields[fields.length - 1] += latin1(at, at + bytes);
    return this.count(bytes);
  }

  onValue(at: number, bytes: number): number {
    const { fields } = this;
    if (fields.length % 2 === 1) fields.push(latin1(at, at + bytes));
    else fields[fields.length - 1] += latin1(at, at + bytes);
    return this.count(bytes);
  }

  onHead(status: number, isUpgrade: boolean): number {
    const { fields } = this;
    this.fields = [];
    if (status < 100 || (status === 101 && !isUpgrade)) return refuse;
    if (status < 200 && status !== 101) return skipBody;
    this.status = status;
    this.headers = endToEnd(fields, status === 101);
    return this.isToHead ? skipBody : proceed;
  }

  /** Chunks are moved together, over their framing, so that one read becomes one write. */
  onBody(at: number, bytes: number): number {
    if (this.bodyEnd === 0) this.bodyStart = this.bodyEnd = at;
    else readBuffer.copyWithin(this.bodyEnd, at, at + bytes);
    this.bodyEnd += bytes;
    return proceed;
  }

  onComplete(): number {
    if (this.status < 200) return proceed;
    this.isComplete = true;
    this.keepsConnection = llhttp.llhttp_should_keep_alive(this.pointer) === 1;
    return proceed;
  }
}

/** llhttp leaves them, and clients of HTTP/2 refuse them. */
function withoutFinalBlanks(value: string): string {
  let end = value.length;
  while (end > 0 && value.charCodeAt(end - 1) <= 0x20) end -= 1;
  return value.slice(0, end);
}

function endToEnd(fields: HeaderList, keepsUpgrade: boolean): HeaderList {
  const headers: HeaderList = [];
  let connection = '';
  let length = -1;
  for (let at = 0; at + 1 < fields.length; at += 2) {
    const name = fields[at]!.toLowerCase();
    const value = withoutFinalBlanks(fields[at + 1]!);
    if (name === 'content-length') length = at;
    else if (!isHopByHop(name) || (keepsUpgrade && name === 'upgrade')) headers.push(fields[at]!, value);
    else if (name === 'connection') connection = connection === '' ? value : `${connection},${value}`;
  }
  // Last, since node:http changes the bytes of a Content-Disposition that follows it.
  if (length >= 0) headers.push(fields[length]!, fields[length + 1]!.trimEnd());
  return keepsUpgrade ? headers : withoutNamedBy(connection, headers);
}
