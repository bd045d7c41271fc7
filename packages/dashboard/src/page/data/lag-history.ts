// The lag of each group over the last minutes. Brokers keep no such history, so the page does.

export const LAG_POINTS = 61;
export const LAG_INTERVAL_SECONDS = 5;

const INTERVAL_MS = LAG_INTERVAL_SECONDS * 1000;
/** A sample stands for at most this long; a longer pause, as in a hidden tab, is a gap. */
const SAMPLE_LIFE_MS = 20_000;

interface Sample {
  readonly atMs: number;
  readonly lags: ReadonlyMap<string, number | null>;
}

export class LagHistory {
  #samples: readonly Sample[] = [];

  add(
    groups: readonly { readonly groupId: string; readonly lag: number | null }[],
    atMs: number,
  ): void {
    const kept = this.#samples.filter((sample) => atMs - sample.atMs <= LAG_POINTS * INTERVAL_MS);
    const lags = new Map(groups.map(({ groupId, lag }) => [groupId, lag]));
    this.#samples = [...kept, { atMs, lags }];
  }

  /** Returns evenly spaced points up to `endMs`, oldest first; NaN where the lag is unknown. */
  series(groupId: string, endMs: number): readonly number[] {
    return Array.from({ length: LAG_POINTS }, (_, index) => {
      const atMs = endMs - (LAG_POINTS - 1 - index) * INTERVAL_MS;
      const sample = this.#samples.findLast((each) => each.atMs <= atMs);
      const isFresh = sample !== undefined && atMs - sample.atMs <= SAMPLE_LIFE_MS;
      return (isFresh ? sample.lags.get(groupId) : undefined) ?? Number.NaN;
    });
  }
}

export const lagHistory = new LagHistory();
