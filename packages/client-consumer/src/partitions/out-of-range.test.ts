import { describe, expect, it } from "vitest";
import { Consumer } from "../consumer.js";
import type { ConsumerOptions } from "../consumer-config.js";
import { inTime } from "../test-support/in-time.js";
import { create, Partition, read, TOPIC_ID } from "../test-support/scripted-cluster.js";
import { resume } from "./out-of-range.js";

const stored = (offset: number): ConsumerOptions => ({
  partitions: [{ topic: "t", partition: 0, offset }],
});

/** A log of which retention left the offsets 2 to 4. */
function withTrimmedLog(
  options: ConsumerOptions,
  body: Parameters<typeof inTime>[1],
): Promise<void> {
  return inTime(options, (scene) => {
    scene.log.append(["0", "1"]);
    scene.log.append(["2", "3", "4"]);
    scene.log.startOffset = 2;
    return body(scene);
  });
}

describe("a position that retention has passed", () => {
  it.each([{}, { from: "latest" }, { from: "earliest" }] as const)(
    "skips nothing that is still there, and says what is gone: %j",
    (options) =>
      withTrimmedLog({ ...options, ...stored(1) }, async ({ consumer, gaps }) => {
        expect(await read(consumer, 3)).toEqual(["2", "3", "4"]);
        expect(gaps).toEqual([
          {
            topic: "t",
            partition: 0,
            reason: "deleted",
            fromOffset: 1,
            toOffset: 2,
            lostRecords: 1,
            message:
              "t-0: 1 record was deleted before being read, from offset 1 on; reading continues at offset 2",
          },
        ]);
      }),
  );

  it("may be that of a consumer which was too slow: it first reads what it had fetched", () =>
    withTrimmedLog({}, async ({ consumer, gaps, log }) => {
      expect(await read(consumer, 1)).toEqual(["2"]);
      log.append(["5", "6"]);
      log.append(["7"]);
      log.startOffset = 7;
      expect(await read(consumer, 3)).toEqual(["3", "4", "7"]);
      expect(gaps).toMatchObject([{ fromOffset: 5, toOffset: 7, lostRecords: 2 }]);
    }));

  it("jumps to the end only where the user wrote that", () =>
    withTrimmedLog({ ...stored(1), onOutOfRange: "latest" }, async (scene) => {
      const { cluster, consumer, gaps, log, sleep } = scene;
      const reading = read(consumer, 1);
      await sleep(1_000);
      log.append(["new"]);
      cluster.wake();
      expect(await reading).toEqual(["new"]);
      expect(gaps).toMatchObject([{ toOffset: 5, lostRecords: 4 }]);
    }));

  it("ends the loop where the user wrote that, and reading goes on by seek", () =>
    withTrimmedLog({ ...stored(1), onOutOfRange: "fail" }, async ({ consumer }) => {
      await expect(read(consumer, 1)).rejects.toMatchObject({
        code: "OFFSET_OUT_OF_RANGE",
        details: { offset: 1, startOffset: 2, endOffset: 5 },
      });
      expect(consumer.position("t", 0)).toBe(1);
      consumer.seek("t", 0, "earliest");
      expect(await read(consumer, 1)).toEqual(["2"]);
    }));
});

describe("a position behind the log's end", () => {
  it("is an error, and reading goes on by seek", () =>
    withTrimmedLog(stored(9), async ({ consumer }) => {
      await expect(read(consumer, 1)).rejects.toThrow(/t-0.* 5\b.* 9\b/);
      consumer.seek("t", 0, 3);
      expect(await read(consumer, 1)).toEqual(["3"]);
    }));
});

describe("a log that lost records which were read", () => {
  const lossy = (options: ConsumerOptions, body: Parameters<typeof inTime>[1]): Promise<void> =>
    inTime(options, async (scene) => {
      scene.log.append(["0", "1"]);
      scene.log.append(["2"]);
      scene.log.append(["3"]);
      expect(await read(scene.consumer, 4)).toEqual(["0", "1", "2", "3"]);
      scene.log.truncateTo(2);
      scene.log.append(["two"]);
      scene.log.append(["three"]);
      scene.log.append(["four"]);
      await body(scene);
    });

  it("is noticed by its epoch, though it is long enough: what took their place is read (KIP-320)", () =>
    lossy({}, async ({ consumer, gaps }) => {
      expect(await read(consumer, 3)).toEqual(["two", "three", "four"]);
      expect(gaps).toEqual([
        {
          topic: "t",
          partition: 0,
          reason: "truncated",
          fromOffset: 4,
          toOffset: 2,
          lostRecords: 0,
          message:
            "t-0: the log lost records that were read, from offset 2 to 3, and may have others there now; reading continues at offset 2",
        },
      ]);
    }));

  it("is noticed after a restart, by the epoch that was kept with the offset (redpanda#12086)", () =>
    lossy({}, async ({ cluster }) => {
      const gaps: string[] = [];
      const next = new Consumer({
        client: cluster,
        topics: "t",
        from: { offset: 4, leaderEpoch: 0 },
      });
      next.on("gap", ({ reason }) => gaps.push(reason));
      expect(await read(next, 1)).toEqual(["two"]);
      expect(gaps).toEqual(["truncated"]);
      await next.close();
    }));

  it("ends the loop where the user wrote that", () =>
    lossy({ onOutOfRange: "fail" }, async ({ consumer }) => {
      await expect(read(consumer, 1)).rejects.toThrow("from offset 2 to 3");
      expect(consumer.position("t", 0)).toBe(4);
    }));
});

describe("a topic that was created again", () => {
  const fresh = (): Partition => {
    const partition = new Partition();
    partition.append(["a", "b", "c"]);
    return partition;
  };

  it("is read from its first record by a consumer that read the old one", () =>
    withTrimmedLog({}, async ({ cluster, consumer, gaps }) => {
      expect(await read(consumer, 3)).toEqual(["2", "3", "4"]);
      cluster.recreate(fresh());
      expect(await read(consumer, 3)).toEqual(["a", "b", "c"]);
      expect(gaps).toMatchObject([
        { reason: "recreated", fromOffset: 5, toOffset: 0, lostRecords: null },
      ]);
    }));

  it("may have fewer partitions, or more", () =>
    inTime({}, async ({ cluster, consumer, log }) => {
      cluster.partitions.push(new Partition());
      log.append(["old"]);
      await read(consumer, 1);
      cluster.recreate(fresh());
      expect(await read(consumer, 3)).toEqual(["a", "b", "c"]);
      expect(consumer.partitions()).toHaveLength(1);
      cluster.recreate(new Partition(), fresh());
      expect(await read(consumer, 3)).toEqual(["a", "b", "c"]);
    }));

  it("is noticed by a position that was kept with its topic's id", async () => {
    const { consumer: old, log } = create();
    log.append(["x", "y"]);
    await read(old, 2);
    const kept = old.positions();
    expect(kept).toMatchObject([{ topic: "t", topicId: TOPIC_ID, partition: 0, offset: 2 }]);
    await inTime({ partitions: kept }, async ({ cluster, consumer, gaps }) => {
      cluster.recreate(fresh());
      expect(await read(consumer, 3)).toEqual(["a", "b", "c"]);
      for (const { topic, partition, ...place } of kept) {
        consumer.seek(topic, partition, place);
      }
      expect(await read(consumer, 1)).toEqual(["a"]);
      expect(gaps).toMatchObject([{ reason: "recreated" }, { reason: "recreated" }]);
    });
  });

  it("is not taken for a third one when a node still knows the first", () =>
    withTrimmedLog({}, async ({ cluster, consumer, gaps, sleep }) => {
      await read(consumer, 3);
      const { topicId: formerId } = cluster;
      cluster.recreate(fresh());
      expect(await read(consumer, 1)).toEqual(["a"]);
      const { topicId: newId } = cluster;
      cluster.topicId = formerId;
      const reading = read(consumer, 2);
      await sleep(40_000);
      cluster.topicId = newId;
      expect(await reading).toEqual(["b", "c"]);
      expect(gaps).toHaveLength(1);
    }));
});

describe("resume", () => {
  const log = { startOffset: 2, endOffset: 5 };
  const at = (offset: number) => ({ topic: "t", partition: 0, offset, isOfEarlierTopic: false });

  it("leaves a position alone that the log has, whatever the policy", () => {
    for (const policy of ["earliest", "latest", "fail"] as const) {
      for (const offset of [2, 3, 5]) {
        expect(resume(at(offset), log, policy)).toEqual({ offset, gap: undefined });
      }
    }
  });

  it("goes back to the end from behind it, and lost nothing, where the user wrote latest", () => {
    expect(resume(at(9), log, "latest")).toMatchObject({
      offset: 5,
      gap: { reason: "beyond-end", lostRecords: 0 },
    });
  });
});
