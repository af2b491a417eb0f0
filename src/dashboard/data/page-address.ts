/** The address of a page, for links. */
export function pageAddress(...segments: readonly string[]): string {
  return `#/${segments.map(encodeURIComponent).join('/')}`;
}
