import { useEffect, useRef, useState } from 'preact/hooks';
import { type ChartData, describeChart, describePoint, timeOfDay } from './chart-data.js';
import type { Plot } from './plot.js';

/** One value over time, with the latest value or the one under the pointer, and a summary in words. */
export function Chart({ title, data, isBad }: { title: string; data: ChartData; isBad?: boolean }) {
  const [pointed, setPointed] = useState<number>();
  const point = data.points.at(pointed ?? -1);
  const hasValues = data.points.some(({ value }) => value !== null);
  return (
    <figure class={isBad ? 'chart bad' : 'chart'} aria-label={title}>
      <figcaption>
        <b>{title}</b>
        <span>
          {point && pointed !== undefined && <span class="muted">{timeOfDay(point.time)} </span>}
          {point ? describePoint(data, point) : 'not measured yet'}
        </span>
      </figcaption>
      {hasValues && <Canvas data={data} onPoint={setPointed} />}
      {hasValues && <p class="muted">{describeChart(data)}</p>}
    </figure>
  );
}

function Canvas({ data, onPoint }: { data: ChartData; onPoint: (at: number | undefined) => void }) {
  const element = useRef<HTMLDivElement>(null);
  const [plot, setPlot] = useState<Plot>();
  const [failure, setFailure] = useState('');
  useEffect(() => {
    // Pages without charts do not load the library.
    import('./plot.js')
      .then(({ Plot }) => element.current && setPlot(new Plot(element.current, data, onPoint)))
      .catch((error: Error) => setFailure(error.message));
  }, []);
  useEffect(() => () => plot?.close(), [plot]);
  useEffect(() => plot?.show(data), [plot, data]);
  if (failure) return <p class="problem">The chart cannot be drawn: {failure}</p>;
  return <div ref={element} class="plot" aria-hidden="true" />;
}
