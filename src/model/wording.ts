/** `1 task`, `2 tasks` */
export function countOf(count: number, noun: string, plural = `${noun}s`): string {
  return `${count.toLocaleString('en')} ${count === 1 ? noun : plural}`;
}

/** A time of the API without fractions of a second. */
export function shortTime(time: string | undefined): string {
  return (time ?? '').replace(/\.\d+Z$/, 'Z');
}

/** Without the digest that pins it, which nobody reads. */
export function shortImage(image: string): string {
  return image.replace(/(?<=.)@sha256:[0-9a-f]+$/, '');
}
