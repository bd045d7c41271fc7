// A plot over time: lines, four marks on each axis, and the numbers under the pointer. y begins at
// 0. The chart's data is also present as text, for screen readers.

import type { JSX } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import { time } from "../data/format.js";
import { axisTop } from "./axis.js";

export interface Line {
  readonly name: string;
  /** Oldest first; NaN: unknown. */
  readonly values: readonly number[];
}

export interface ChartProps {
  readonly title: string;
  readonly lines: readonly Line[];
  readonly endMs: number;
  readonly intervalSeconds: number;
  /** How many points the width has. */
  readonly points: number;
  readonly format: (value: number) => string;
}

const HEIGHT = 132;
const BOTTOM = 18;
const TOP = 8;

/** An SVG path through the points that are known. */
export function pathOf(
  values: readonly number[],
  x: (index: number) => number,
  y: (value: number) => number,
): string {
  let isPen = false;
  let path = "";
  for (const [index, value] of values.entries()) {
    if (Number.isNaN(value)) {
      isPen = false;
    } else {
      path += `${isPen ? "L" : "M"}${x(index).toFixed(1)} ${y(value).toFixed(1)}`;
      isPen = true;
    }
  }
  return path;
}

/** The surface between the known points and the axis. */
function areaUnder(
  values: readonly number[],
  x: (index: number) => number,
  y: (value: number) => number,
): string {
  const first = values.findIndex(Number.isFinite);
  const last = values.findLastIndex(Number.isFinite);
  const known = values.slice(first, last + 1).map((value) => (Number.isNaN(value) ? 0 : value));
  return first < 0
    ? ""
    : `${pathOf(known, (index) => x(index + first), y)}L${x(last)} ${y(0)}L${x(first)} ${y(0)}Z`;
}

export function Chart(props: ChartProps): JSX.Element {
  const { endMs, format, intervalSeconds, lines, points, title } = props;
  const box = useRef<HTMLDivElement>(null);
  const width = useWidth(box);
  const [pointer, setPointer] = useState<number | undefined>(undefined);
  const largest = Math.max(0, ...lines.flatMap(({ values }) => values.filter(Number.isFinite)));
  const top = axisTop(largest, format);
  const length = Math.max(0, ...lines.map(({ values }) => values.length));
  const x = (index: number): number => width - ((length - 1 - index) / (points - 1)) * width;
  const y = (value: number): number => HEIGHT - BOTTOM - (value / top) * (HEIGHT - BOTTOM - TOP);
  const at = pointer ?? length - 1;
  const atMs = endMs - (length - 1 - at) * intervalSeconds * 1000;
  const follow = (event: PointerEvent): void => {
    const left = event.clientX - (box.current?.getBoundingClientRect().left ?? 0);
    const index = Math.round(length - 1 - ((width - left) / width) * (points - 1));
    setPointer(index < 0 || index >= length ? undefined : index);
  };
  return (
    <figure class="chart">
      <figcaption>
        <h2>{title}</h2>
        <p>
          {lines.map(({ name, values }, index) => (
            <span key={name} class={`line-${index}`}>
              {name} <b>{Number.isFinite(values[at]) ? format(values[at] as number) : "–"}</b>
            </span>
          ))}
          {pointer === undefined ? null : <time>{time(atMs).slice(0, -4)}</time>}
        </p>
      </figcaption>
      <div ref={box} onPointerMove={follow} onPointerLeave={() => setPointer(undefined)}>
        <svg height={HEIGHT} width={width} aria-hidden="true">
          {[0, 0.5, 1].map((share) => (
            <g key={share} class="mark">
              <line x1="0" x2={width} y1={y(top * share)} y2={y(top * share)} />
              {share === 0 ? null : (
                <text x="0" y={y(top * share) + 12}>
                  {format(top * share)}
                </text>
              )}
            </g>
          ))}
          <Hours {...props} width={width} />
          <path class="area" d={areaUnder(lines[0]?.values ?? [], x, y)} />
          {lines.map(({ name, values }, index) => (
            <path key={name} class={`line-${index}`} d={pathOf(values, x, y)} />
          ))}
          {pointer === undefined ? null : (
            <line class="pointer" x1={x(at)} x2={x(at)} y1={TOP} y2={HEIGHT - BOTTOM} />
          )}
        </svg>
      </div>
    </figure>
  );
}

/** Times under the plot: its beginning, a third, two thirds. */
function Hours({
  endMs,
  intervalSeconds,
  points,
  width,
}: ChartProps & { readonly width: number }): JSX.Element {
  const spanMs = (points - 1) * intervalSeconds * 1000;
  return (
    <g class="mark">
      {[0, 1 / 3, 2 / 3].map((share) => (
        <text key={share} x={share * width} y={HEIGHT - 4}>
          {time(endMs - spanMs * (1 - share), endMs)
            .slice(0, -4)
            .replace(/^\d{4}-\d\d-\d\d /, "")}
        </text>
      ))}
      <text class="end" x={width} y={HEIGHT - 4}>
        now
      </text>
    </g>
  );
}

function useWidth(box: { readonly current: HTMLDivElement | null }): number {
  const [width, setWidth] = useState(400);
  useEffect(() => {
    const observer = new ResizeObserver(([entry]) => setWidth(entry?.contentRect.width ?? 400));
    if (box.current !== null) {
      observer.observe(box.current);
    }
    return () => observer.disconnect();
  }, [box]);
  return width;
}

/** A line the size of a word. */
export function Spark({ values }: { readonly values: readonly number[] }): JSX.Element {
  const top = Math.max(1, ...values.filter(Number.isFinite));
  const path = pathOf(
    values,
    (index) => 80 - ((values.length - 1 - index) / 29) * 80,
    (value) => 19 - (value / top) * 17,
  );
  return (
    <svg class="spark" viewBox="0 0 80 20" aria-hidden="true">
      <path d={path} />
    </svg>
  );
}
