import { describe, expect, it } from "vitest";
import { regressions } from "./regressions.js";
import type { Suite } from "./suite.js";
import { suites } from "./suites.js";

/** A fixed share of each suite, and a planted bug that shows soon. The `sim` harness runs all of them. */
const shares: Readonly<Record<string, { readonly seeds: number; readonly bug?: string }>> = {
  broker: { seeds: 4, bug: "skip-crc-at-recovery" },
  "storage-windows": { seeds: 10, bug: "skip-crc-on-reads" },
  storage: { seeds: 10, bug: "skip-crc-on-reads" },
  groups: { seeds: 15, bug: "given-out-before-given-up" },
  replication: { seeds: 40, bug: "reports-what-is-pending" },
  raft: { seeds: 40, bug: "votes-for-shorter-logs" },
  cluster: { seeds: 2, bug: "hides-its-last-epoch" },
  liveness: { seeds: 2, bug: "hides-unreached-brokers" },
  transactions: { seeds: 2, bug: "results-without-positions" },
  streams: { seeds: 2, bug: "output-without-state" },
  "transaction-rules": { seeds: 2 },
  queues: { seeds: 4, bug: "a-release-drops-the-record" },
  jobs: { seeds: 3 },
  "job-answers": { seeds: 4 },
  handlers: { seeds: 8 },
  operator: { seeds: 3 },
  everything: { seeds: 1 },
  "everything-short": { seeds: 2 },
  twins: { seeds: 2 },
};

const replay = ({ name }: Suite, seed: number): string =>
  `npm run verify -- sim --suite ${name} --seed ${seed}`;

describe.each([...suites])("the suite $name", (suite) => {
  const { seeds, bug } = shares[suite.name] ?? { seeds: 5 };
  const results = new Map<number, Awaited<ReturnType<Suite["run"]>>>();

  it(`keeps every promise through ${seeds} seeds`, { timeout: 300_000 }, async () => {
    const seen = new Set<string>();
    let counted = 0;
    for (let seed = 1; seed <= seeds; seed++) {
      const result = await suite.run({ seed });
      results.set(seed, result);
      expect(result.problem, replay(suite, seed)).toBeUndefined();
      counted += result.counts ? 1 : 0;
      for (const kind of result.faults.keys()) {
        seen.add(kind);
      }
    }
    // A seed in which hardly anything happened proves nothing.
    expect(counted).toBeGreaterThanOrEqual(seeds * 0.4);
    const { requiredFaults } = suite;
    expect(requiredFaults.filter((kind) => seen.has(kind)).length).toBeGreaterThanOrEqual(
      requiredFaults.length / 2,
    );
  });

  it("gives the same run, to the event, for the same seed", async () => {
    const seed = Math.min(3, seeds);
    const first = results.get(seed) ?? (await suite.run({ seed }));
    const second = await suite.run({ seed });
    expect([second.traceHash, second.eventCount]).toEqual([first.traceHash, first.eventCount]);
  });

  it("keeps every promise with the seeds that once found something", async () => {
    for (const { seed, found } of regressions[suite.name] ?? []) {
      expect(
        (await suite.run({ seed })).problem,
        `${found}: ${replay(suite, seed)}`,
      ).toBeUndefined();
    }
  });

  if (bug !== undefined) {
    it(`catches ${bug}`, async () => {
      let seed = 1;
      while ((await suite.run({ seed, bug })).problem === undefined) {
        seed++;
        expect(seed).toBeLessThanOrEqual(suite.plantedSeedsMax);
      }
    });
  }
});
