/** The plain header of a file in a tar archive has eleven octal digits for its size. */
const plainSize_bytes_max = 0o77777777777;

/** The part of a tar-stream header that says how long a file is. By itself, the library writes sizes of 8 GiB and more only in GNU's notation, not in an extended header. */
export function tarSize(size: number): { size: number; pax?: Record<string, string> } {
  return size > plainSize_bytes_max ? { size, pax: { size: String(size) } } : { size };
}
