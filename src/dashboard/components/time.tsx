import { useEffect, useState } from 'preact/hooks';
import { agoText, exactTime } from '../data/format.js';

/** How long ago something was, with the exact time where the pointer rests. `time`: RFC 3339. */
export function Ago({ time }: { time: string }) {
  const [now_ms, setNow] = useState(Date.now());
  const at_ms = Date.parse(time);
  useEffect(() => {
    const timer = setInterval(() => setNow(Date.now()), now_ms - at_ms < 120_000 ? 5_000 : 30_000);
    return () => clearInterval(timer);
  }, [at_ms]);
  if (Number.isNaN(at_ms)) return null;
  return (
    <time dateTime={time} title={exactTime(time)}>
      {agoText(Math.max(0, Date.now() - at_ms))}
    </time>
  );
}

/** Such as `2 Jan, 03:00 CET`, in the reader's time zone. `time`: RFC 3339. */
export function DayAndTime({ time }: { time: string }) {
  const day = { day: 'numeric', month: 'short' } as const;
  return (
    <time dateTime={time} title={exactTime(time)}>
      {new Date(time).toLocaleString('en-GB', { ...day, hour: '2-digit', minute: '2-digit', timeZoneName: 'short' })}
    </time>
  );
}
