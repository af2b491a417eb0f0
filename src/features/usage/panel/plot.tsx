import uPlot from 'uplot';
import { type ChartData, timeOfDay, unitFormats } from './chart-data.js';

const height = 124;
const font = '11px system-ui, sans-serif';
const decimalSteps = Array.from({ length: 14 }, (_, at) =>
  [1, 2, 5].map((digit) => Number(`${digit}e${at - 6}`)),
).flat();
const axisSteps: Partial<Record<ChartData['unit'], number[]>> = {
  bytes: Array.from({ length: 53 }, (_, at) => 2 ** at),
  count: decimalSteps.filter((step) => step >= 1),
};
/** The axis reaches at least this far, so that the noise of an idle service does not look like load. */
const leastTop: Record<ChartData['unit'], number> = { cores: 0.02, count: 1, bytes: 2 ** 20, rate: 0.1, seconds: 0.01 };
const timeSteps_s = [1, 2, 5, 10, 15, 30, 60, 120, 180, 360, 720].map((minutes) => minutes * 60);

/** A chart on a canvas, which follows the width of its element and the colour scheme. */
export class Plot {
  readonly #plot: uPlot;
  readonly #resizing: ResizeObserver;
  readonly #scheme = matchMedia('(prefers-color-scheme: dark)');
  readonly #redraw = () => this.#plot.redraw();

  /** `onPoint` gets the index of the point under the pointer. */
  constructor(
    private readonly element: HTMLElement,
    private data: ChartData,
    onPoint: (at: number | undefined) => void,
  ) {
    const { unit } = data;
    const line = () => this.#colour('--chart');
    const muted = () => this.#colour('--muted');
    const axis = {
      font,
      stroke: muted,
      ticks: { show: false },
      grid: { stroke: () => this.#colour('--line'), width: 1 },
    };
    const shape = unit === 'count' && { paths: uPlot.paths.stepped!({ align: 1 }) };
    const options: uPlot.Options = {
      width: element.clientWidth,
      height,
      padding: [8, 14, 0, 0],
      legend: { show: false },
      // Replicas have a period of their own.
      cursor: { y: false, drag: { x: false }, points: { show: false }, ...(!shape && { sync: { key: 'usage' } }) },
      scales: {
        x: { range: () => this.#period() },
        y: { range: (_plot, _low, high) => [0, Math.max(high ?? 0, leastTop[unit]) * 1.05] },
      },
      axes: [
        { ...axis, size: 22, space: 48, incrs: timeSteps_s, values: (_plot, times) => times.map(timeOfDay) },
        {
          ...axis,
          size: 54,
          space: 18,
          incrs: axisSteps[unit] ?? decimalSteps,
          values: (_plot, values) => values.map(unitFormats[unit]),
        },
      ],
      series: [
        {},
        {
          ...shape,
          stroke: line,
          width: 1.5,
          points: { show: false, size: 5, fill: line, filter: () => this.#isolated() },
        },
        { ...shape, stroke: muted, dash: [4, 4], points: { show: false } },
      ],
      hooks: {
        drawAxes: [(plot) => this.#drawBackground(plot)],
        setCursor: [({ cursor }) => onPoint(cursor.idx ?? undefined)],
      },
    };
    this.#plot = new uPlot(options, columnsOf(data), element);
    this.#resizing = new ResizeObserver(() => this.#plot.setSize({ width: element.clientWidth, height }));
    this.#resizing.observe(element);
    this.#scheme.addEventListener('change', this.#redraw);
  }

  show(data: ChartData): void {
    this.data = data;
    this.#plot.setData(columnsOf(data));
  }

  close(): void {
    this.#scheme.removeEventListener('change', this.#redraw);
    this.#resizing.disconnect();
    this.#plot.destroy();
  }

  #colour(variable: string): string {
    return getComputedStyle(this.element).getPropertyValue(variable);
  }

  /** Only as long as the history, so that a few minutes fill the chart. */
  #period(): [number, number] {
    const { points, step_s, marks = [] } = this.data;
    const end = Math.max(points.at(-1)!.time + step_s, ...marks);
    return [Math.min(points[0]!.time, end - 120, ...marks), end];
  }

  /** No line leads to a value between two gaps, so it needs a dot. */
  #isolated(): number[] {
    const has = (at: number) => typeof this.data.points[at]?.value === 'number';
    return [...this.data.points.keys()].filter((at) => has(at) && !has(at - 1) && !has(at + 1));
  }

  #drawBackground(plot: uPlot): void {
    const { ctx, bbox } = plot;
    const { points, step_s, marks = [] } = this.data;
    const x = (time: number) => Math.round(plot.valToPos(time, 'x', true));
    const fill = (variable: string, times: readonly number[], length_s: number) => {
      ctx.fillStyle = this.#colour(variable);
      for (const time of times)
        ctx.fillRect(x(time), bbox.top, Math.max(x(time + length_s) - x(time), uPlot.pxRatio), bbox.height);
    };
    const timesOf = (kind: string) => points.filter(({ note }) => note === kind).map(({ time }) => time);
    ctx.save();
    fill('--partial', timesOf('partly measured'), step_s);
    fill('--unmeasured', timesOf('not measured'), step_s);
    fill('--deployment', marks, 0);
    // A flag above the chart: the jump that a deployment causes hides its line.
    const flag_px = 6 * uPlot.pxRatio;
    for (const time of marks) ctx.fillRect(x(time), bbox.top - flag_px, flag_px, flag_px);
    ctx.restore();
  }
}

/** A step's average is drawn at its middle. */
function columnsOf({ points, step_s }: ChartData): uPlot.AlignedData {
  return [
    points.map(({ time }) => time + step_s / 2),
    points.map(({ value }) => value),
    points.map(({ bound }) => bound ?? null),
  ];
}
