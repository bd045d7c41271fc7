// Writes Prometheus' text format, version 0.0.4 (prometheus.io, "Exposition formats").

import { type DurationHistogram, durationBoundsMs } from "./duration-histogram.js";
import { type MetricName, metricsCatalogue } from "./metrics-catalogue.js";

export const METRICS_CONTENT_TYPE = "text/plain; version=0.0.4; charset=utf-8";

/** Coarser than what is counted: each bound is a series for every label. */
const bucketsMs: readonly number[] = [
  0.1, 0.25, 0.5, 1, 2.5, 5, 10, 25, 50, 100, 250, 1000, 10_000,
];

type Labels = Readonly<Record<string, string | number>>;

export class MetricsText {
  /** The format needs the samples of one name together, in whatever order they are added. */
  readonly #linesByName = new Map<MetricName, string[]>();

  add(name: MetricName, value: number, labels: Labels = {}): void {
    this.#linesOf(name).push(`${name}${labelsText(labels)} ${value}`);
  }

  addDurations(name: MetricName, histogram: DurationHistogram, labels: Labels = {}): void {
    let sum = 0;
    let next = 0;
    for (const boundMs of bucketsMs) {
      while ((durationBoundsMs[next] ?? Number.POSITIVE_INFINITY) <= boundMs) {
        sum += histogram.counts[next] as number;
        next += 1;
      }
      this.#linesOf(name).push(
        `${name}_bucket${labelsText({ ...labels, le: boundMs / 1000 })} ${sum}`,
      );
    }
    this.addSummary(name, { count: histogram.count, seconds: histogram.sumMs / 1000 }, labels);
  }

  /** Adds the sum and count of a histogram; used alone, it adds one without buckets. */
  addSummary(
    name: MetricName,
    { count, seconds }: { readonly count: number; readonly seconds: number },
    labels: Labels = {},
  ): void {
    this.#linesOf(name).push(
      `${name}_bucket${labelsText({ ...labels, le: "+Inf" })} ${count}`,
      `${name}_sum${labelsText(labels)} ${seconds}`,
      `${name}_count${labelsText(labels)} ${count}`,
    );
  }

  toString(): string {
    return `${[...this.#linesByName.values()].flat().join("\n")}\n`;
  }

  #linesOf(name: MetricName): string[] {
    let lines = this.#linesByName.get(name);
    if (lines === undefined) {
      const { help, type } = metricsCatalogue[name];
      lines = [`# HELP ${name} ${help}`, `# TYPE ${name} ${type}`];
      this.#linesByName.set(name, lines);
    }
    return lines;
  }
}

function labelsText(labels: Labels): string {
  const entries = Object.entries(labels);
  return entries.length === 0
    ? ""
    : `{${entries.map(([name, value]) => `${name}="${escaped(String(value))}"`).join(",")}}`;
}

const escaped = (value: string): string =>
  value.replace(/[\\"\n]/g, (character) => (character === "\n" ? "\\n" : `\\${character}`));
