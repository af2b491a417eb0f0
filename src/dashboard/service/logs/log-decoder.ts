import { stripAnsi } from './ansi.js';

export interface ShownLine {
  /** RFC 3339; '' for what the manager says itself. */
  time: string;
  /** Id; '' for what the manager says itself. */
  task: string;
  isError: boolean;
  isArchived?: true;
  /** As it was written, with colours. */
  raw: string;
  /** Without them. */
  text: string;
}

const headerLength = 8;
const managerStreams = [0, 3];
const prefix = /^(\S+) (\S*)(?: |$)/;
const taskDetail = /(?:^|,)com\.docker\.swarm\.task\.id=([^,]+)/;

/** Reads a log of the API, requested with time stamps and details, as it arrives. */
export class LogDecoder {
  private readonly decoder = new TextDecoder();
  private rest = new Uint8Array();

  /** `isFramed`: with Docker's frames, which services whose containers have a terminal do not use. */
  constructor(private readonly isFramed: boolean) {}

  /** The lines that `chunk` completes. */
  push(chunk: Uint8Array): ShownLine[] {
    const bytes = new Uint8Array(this.rest.length + chunk.length);
    bytes.set(this.rest);
    bytes.set(chunk, this.rest.length);
    return this.isFramed ? this.readFrames(bytes) : this.readText(bytes);
  }

  private readFrames(bytes: Uint8Array): ShownLine[] {
    const lines: ShownLine[] = [];
    const view = new DataView(bytes.buffer);
    let at = 0;
    while (at + headerLength <= bytes.length) {
      const end = at + headerLength + view.getUint32(at + 4);
      if (end > bytes.length) break;
      lines.push(parseLine(this.decoder.decode(bytes.subarray(at + headerLength, end)), bytes[at]!));
      at = end;
    }
    this.rest = bytes.slice(at);
    return lines;
  }

  private readText(bytes: Uint8Array): ShownLine[] {
    const end = bytes.lastIndexOf(0x0a) + 1;
    this.rest = bytes.slice(end);
    if (end === 0) return [];
    return this.decoder
      .decode(bytes.subarray(0, end - 1))
      .split('\n')
      .map((line) => parseLine(line, 1));
  }
}

function parseLine(payload: string, stream: number): ShownLine {
  const found = managerStreams.includes(stream) ? null : prefix.exec(payload);
  const raw = payload.slice(found?.[0].length ?? 0).replace(/\r?\n?$/, '');
  return {
    time: found?.[1] ?? '',
    task: taskDetail.exec(found?.[2] ?? '')?.[1] ?? '',
    ...(found?.[2]?.includes('com.docker.swarm.task.slot=') && { isArchived: true as const }),
    isError: stream !== 1,
    raw,
    text: /[\x00-\x08\x0a-\x1f\x7f-\x9f]/.test(raw) ? stripAnsi(raw) : raw,
  };
}
