// The last minutes, hours and day of a node, in memory that is taken once: half a megabyte. Each
// second brings one number for each series; tens of seconds and minutes are made of them. Nothing
// is written to disk: an idle broker stays idle.

/** The retained history: for each level, the number of points and their distance in seconds. */
const levels = [
  { seconds: 1, points: 300 },
  { seconds: 10, points: 360 },
  { seconds: 60, points: 1440 },
] as const;

/** Room for as many series; 32 x 2,100 points x 8 bytes are 537,600. */
export const SERIES_MAX = 32;

/** No point was taken then: the node was not running. */
export const NO_POINT = -1;

export type StatsInterval = (typeof levels)[number]["seconds"];

export const isStatsInterval = (seconds: number): seconds is StatsInterval =>
  levels.some((level) => level.seconds === seconds);

/** How several points become one. */
export type Merge = "mean" | "max";

interface Ring {
  readonly seconds: number;
  readonly points: number;
  readonly values: Float64Array;
}

export class StatsHistory {
  readonly #merges: readonly Merge[];
  readonly #rings: readonly Ring[];
  /** The newest second that was taken, counted from the start. */
  #second = -1;

  /** One entry for each series, in the order of the samples. */
  constructor(merges: readonly Merge[]) {
    if (merges.length > SERIES_MAX) {
      throw new RangeError(`${merges.length} series; there is room for ${SERIES_MAX}`);
    }
    this.#merges = merges;
    this.#rings = levels.map(({ seconds, points }) => ({
      seconds,
      points,
      values: new Float64Array(points * SERIES_MAX).fill(NO_POINT),
    }));
  }

  get sizeBytes(): number {
    return this.#rings.reduce((sum, { values }) => sum + values.byteLength, 0);
  }

  /**
   * `second` counts from the start. Seconds that were missed (a busy machine) get the same sample.
   */
  add(second: number, sample: readonly number[]): void {
    const [finest] = this.#rings as [Ring];
    const from = Math.max(this.#second + 1, second - finest.points + 1);
    for (let at = from; at <= second; at++) {
      this.#write(finest, at, (series) => sample[series] as number);
      for (const [index, ring] of this.#rings.entries()) {
        const finer = this.#rings[index - 1];
        if (finer !== undefined && (at + 1) % ring.seconds === 0) {
          this.#merge(finer, ring, (at + 1) / ring.seconds - 1);
        }
      }
    }
    this.#second = Math.max(this.#second, second);
  }

  /**
   * The newest whole points of each series, oldest first, and how many seconds ago the last of them
   * ended.
   */
  read(
    seconds: StatsInterval,
    count: number,
  ): { readonly series: readonly (readonly number[])[]; readonly endedSecondsAgo: number } {
    const ring = this.#rings.find((each) => each.seconds === seconds) as Ring;
    const end = Math.floor((this.#second + 1) / seconds);
    const length = Math.min(count, ring.points, end);
    const series = this.#merges.map((_, index) =>
      Array.from(
        { length },
        (_, point) => ring.values[placeOf(ring, end - length + point, index)] as number,
      ),
    );
    return { series, endedSecondsAgo: this.#second + 1 - end * seconds };
  }

  #write(ring: Ring, point: number, read: (series: number) => number): void {
    for (let series = 0; series < this.#merges.length; series++) {
      ring.values[placeOf(ring, point, series)] = read(series);
    }
  }

  #merge(finer: Ring, ring: Ring, point: number): void {
    const parts = ring.seconds / finer.seconds;
    this.#write(ring, point, (series) => {
      const values: number[] = [];
      for (let part = 0; part < parts; part++) {
        const value = finer.values[placeOf(finer, point * parts + part, series)] as number;
        if (value !== NO_POINT) {
          values.push(value);
        }
      }
      if (values.length === 0) {
        return NO_POINT;
      }
      return this.#merges[series] === "max"
        ? Math.max(...values)
        : Math.round(values.reduce((sum, value) => sum + value, 0) / values.length);
    });
  }
}

const placeOf = ({ points }: Ring, point: number, series: number): number =>
  (point % points) * SERIES_MAX + series;
