import { isMillraceError } from "@millrace/protocol";
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { Consumer } from "./consumer.js";
import { ConsumerScript, create } from "./test-support/scripted-cluster.js";

/** Plain JavaScript may pass anything. */
const consumerWith = (options: object): Consumer =>
  new Consumer({ client: new ConsumerScript(), ...options } as never);

describe("consumer options", () => {
  it.each([
    [{ topics: [] }, "topics: expected at least one topic to read"],
    [{ topics: "t", partitions: [{ topic: "t", partition: 0 }] }, "expected only one of them"],
    [{ topics: ["t", 5] }, "topics[1]: expected a topic's name, got 5"],
    [
      { partitions: [0] },
      "partitions[0]: expected { topic, partition, offset, topicId, leaderEpoch, stamp }, got 0",
    ],
    [
      { partitions: [0, 0].map((partition) => ({ topic: "t", partition })) },
      "partitions: t-0 is named twice",
    ],
    [{ topics: "t", from: { last: -1 } }, 'from: expected "earliest", "latest", { offset }'],
    [{ topics: "t", from: { offset: "5" } }, "from: expected"],
    [{ topics: "t", maxPrefetchBytes: 0 }, "maxPrefetchBytes: expected an integer from 1"],
    [{ topics: "t", onCorrupt: "ignore" }, 'onCorrupt: expected "fail" or "skip", got "ignore"'],
    [{ topics: "t", retryBackoffMs: 5_000 }, "retryBackoffMaxMs: expected at least retryBackoffMs"],
    [{ topic: "t" }, "topic: unknown option; did you mean topics?"],
    [{ topics: "t", fromBeginning: true }, 'fromBeginning: unknown option; write from: "earliest"'],
    [{ topics: "t", groupId: "g" }, 'groupId: unknown option; write group: "..."'],
  ])("refuses %o and says what to write", (options, message) => {
    expect(() => consumerWith(options)).toThrow(message);
  });

  it("refuses what run and loops cannot take", async () => {
    const { consumer } = create();
    const run = consumer.run.bind(consumer) as (...given: unknown[]) => Promise<void>;
    await expect(run(() => {}, { concurency: 2 })).rejects.toThrow("did you mean concurrency?");
    await expect(run(() => {}, { concurrency: 0 })).rejects.toMatchObject({
      code: "INVALID_CONFIG_VALUE",
    });
    expect(() => consumer.records({ signal: {} as never })).toThrow(
      "signal: expected an AbortSignal",
    );
    expect(() => consumer.seek("t", 0, "first" as never)).toThrow('to: expected "earliest"');
  });

  it("makes a consumer or throws INVALID_CONFIG_VALUE, whatever comes", async () => {
    const value = fc.anything({ withBigInt: true, withDate: true, withMap: true });
    const names = ["topics", "partitions", "from", "onOutOfRange", "maxWaitMs", "checkCrcs"];
    const name = fc.oneof(fc.constantFrom(...names), fc.string());
    const start = fc.constantFrom({ topics: "t" }, { partitions: [{ topic: "t", partition: 0 }] });
    await fc.assert(
      fc.property(start, fc.dictionary(name, value), (good, others) => {
        try {
          expect(consumerWith({ ...good, ...others }).partitions()).toEqual([]);
        } catch (error) {
          expect(isMillraceError(error) && error.code).toBe("INVALID_CONFIG_VALUE");
        }
      }),
    );
  });
});
