/** Without the digest, which nobody reads. */
export function shortImage(image: string): string {
  return image.replace(/@sha256:[0-9a-f]+$/, '');
}
