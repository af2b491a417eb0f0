import { bytesText, numberText } from '../data/format.js';

/** A share of something, from 0 to 1, as a bar with its text. */
function Meter({ share, text, label }: { share: number; text: string; label: string }) {
  const percent = Math.round(Math.min(1, Math.max(0, share)) * 100);
  return (
    <span class="meter" title={`${label}: ${text}`}>
      <svg viewBox="0 0 100 4" preserveAspectRatio="none" aria-hidden="true" class={percent >= 90 ? 'full' : ''}>
        <rect width="100" height="4" class="track" />
        <rect width={percent} height="4" class="value" />
      </svg>
      <span>{text}</span>
    </span>
  );
}

/** Processors in use, of all that a node has. `used`: undefined if it is not known. */
export function CPUMeter({ used, cpus }: { used: number | undefined; cpus: number }) {
  if (used === undefined) return <span class="muted">{numberText(cpus)} CPUs</span>;
  return <Meter label="CPU" share={used / cpus} text={`${numberText(used)} of ${numberText(cpus)}`} />;
}

/** Memory in use, in bytes, as far as it is known. */
export function MemoryMeter({ used, total }: { used: number | undefined; total: number }) {
  if (used === undefined) return <span class="muted">{bytesText(total)}</span>;
  return <Meter label="Memory" share={used / total} text={`${bytesText(used)} of ${bytesText(total)}`} />;
}
