// The rule behind `health()`: a partition that is read is being fetched, or paused or stalled for a true reason; and once
// the trouble is over, everything arrives.

import { MillraceError } from "@millrace/protocol";
import * as fc from "fast-check";
import { expect, it } from "vitest";
import { inTime } from "../test-support/in-time.js";
import { type ConsumerScript, Partition } from "../test-support/scripted-cluster.js";
import type { PartitionHealth } from "./consumer-health.js";

const PARTITIONS = 2;

const step = fc.record({
  action: fc.constantFrom(
    "append",
    "pause",
    "resume",
    "busy",
    "free",
    "unreachable",
    "silent",
    "reachable",
    "leaderless",
    "led",
    "lose session",
  ),
  partition: fc.nat(PARTITIONS - 1),
});

/** What the health must say of a partition, from what is known to be true. */
function isTrue(
  health: PartitionHealth,
  truth: {
    readonly cluster: ConsumerScript;
    readonly isPaused: boolean;
    readonly isBusy: boolean;
  },
): boolean {
  const { cluster, isBusy, isPaused } = truth;
  const partition = health.partition ?? 0;
  const hasTrouble = cluster.outage !== undefined || cluster.leaderless.has(partition);
  switch (health.state) {
    case "fetching":
      return !hasTrouble && !isPaused && cluster.isPolled(partition);
    case "stalled":
      return hasTrouble;
    case "paused":
      return health.reason === "user" ? isPaused : health.reason === "read-ahead" && isBusy;
  }
}

it("says the truth about every partition, and reads all once the trouble is over", async () => {
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 12 }), (steps) =>
      inTime({}, async ({ cluster, consumer, sleep }) => {
        cluster.partitions.push(new Partition());
        const read: string[] = [];
        const expected: string[] = [];
        const paused = new Set<number>();
        let isBusy = false;
        const loop = (async () => {
          for await (const record of consumer) {
            read.push(record.text() ?? "");
            while (isBusy) {
              await sleep(100);
            }
          }
        })();
        const append = (partition: number): void => {
          const value = `${partition}/${expected.length}`;
          expected.push(value);
          cluster.partitions[partition]?.append([value]);
          cluster.wake();
        };
        await sleep(1_000);
        for (const { action, partition } of steps) {
          const place = [{ topic: "t", partition }];
          if (action === "append") {
            append(partition);
          } else if (action === "pause") {
            paused.add(partition);
            consumer.pause(place);
          } else if (action === "resume") {
            paused.delete(partition);
            consumer.resume(place);
          } else if (action === "busy" || action === "free") {
            isBusy = action === "busy";
          } else if (action === "unreachable") {
            cluster.outage = new MillraceError("CONNECTION_FAILED");
          } else if (action === "silent") {
            cluster.outage = "silence";
          } else if (action === "reachable") {
            cluster.outage = undefined;
          } else if (action === "leaderless") {
            cluster.leaderless.add(partition);
          } else if (action === "led") {
            cluster.leaderless.delete(partition);
          } else {
            cluster.failures.push(new MillraceError("FETCH_SESSION_ID_NOT_FOUND"));
          }
          await sleep(40_000);
          for (const health of consumer.health().partitions) {
            const isPaused = paused.has(health.partition ?? -1);
            expect([health, isTrue(health, { cluster, isPaused, isBusy })]).toEqual([health, true]);
          }
        }
        isBusy = false;
        cluster.outage = undefined;
        cluster.leaderless.clear();
        consumer.resume();
        append(0);
        append(1);
        await sleep(40_000);
        expect(read.toSorted()).toEqual(expected.toSorted());
        expect(consumer.health().stalledMs).toBe(0);
        await consumer.close();
        await loop;
      }),
    ),
    { numRuns: 40 },
  );
});
