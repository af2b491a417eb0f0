/** Of each field, in characters of JSON with its quotes. With the other fields they fit into a line. */
const characters_max = {
  client: 64,
  user: 128,
  method: 32,
  host: 264,
  path: 600,
  service: 128,
  agent: 256,
  error: 200,
};
export const line_characters_max = 2048;

/** One line of JSON. If it would be too long for the log, long fields are shortened, and end with `…`. */
export function accessLine(fields: Record<string, unknown>): string {
  const line = JSON.stringify(fields);
  if (line.length <= line_characters_max) return line;
  const short = { ...fields };
  for (const [name, max] of Object.entries(characters_max)) {
    const value = fields[name];
    if (typeof value === 'string') short[name] = shortened(value, max);
  }
  return JSON.stringify(short);
}

function shortened(text: string, max: number): string {
  const fits = (part: string) => JSON.stringify(part).length <= max;
  if (text.length <= max && fits(text)) return text;
  let kept = text.slice(0, max - '"…"'.length);
  while (!fits(`${kept}…`)) kept = kept.slice(0, Math.floor(kept.length * 0.9));
  return `${kept.replace(/\p{Surrogate}$/u, '')}…`;
}
