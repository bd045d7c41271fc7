import { encodeRequest, isMillraceError, MillraceError } from "@millrace/protocol";
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { Admin } from "./admin.js";
import type { ClusterPort } from "./cluster-port.js";

/** Writes each request as it would travel, and then has no broker. */
const cluster: ClusterPort = {
  runtime: {
    clock: { setTimer: () => ({ cancel() {} }), monotonicMs: () => 0 },
    random: { fill: (bytes) => bytes },
  } as never,
  requestTimeoutMs: 1_000,
  metadata: {
    topic: async (name) => ({
      name,
      topicId: "00000000-0000-4000-8000-000000000001",
      isInternal: false,
      maxMessageBytes: 0,
      partitions: [{ partition: 0, leaderId: 0, leaderEpoch: 0, replicas: [0], isr: [0] }],
    }),
    invalidate: () => {},
    refresh: async () => {},
  },
  request: async (_target, api, body) => {
    encodeRequest(api, 1, body);
    throw new MillraceError("CLOSED");
  },
  retry: (operation) => operation(0, 1_000),
  close: async () => {},
};

// biome-ignore lint/suspicious/noExplicitAny: what plain JavaScript calls.
const admin: any = new Admin({ client: cluster });

describe("arguments of the admin", () => {
  it.each([
    ["createTopic", ["a", { partition: 3 }], "partition: unknown option; did you mean partitions?"],
    ["createTopic", ["a", { partitions: "3" }], "partitions: expected an integer from -1 to"],
    ["createTopic", ["a", { config: { "retention.ms": null } }], "config.retention.ms: expected"],
    ["createTopic", [{ topic: "a" }], "name: expected a topic's name, got an object"],
    ["createTopics", [{ topics: [{ topic: "a" }] }], "topics: expected a list, got an object"],
    ["createTopics", [[{ topic: "a" }]], "topics[0].topic: unknown option; write name"],
    ["deleteTopic", [5], "name: expected a topic's name, got 5"],
    ["deleteTopics", ["a"], 'names: expected a list, got "a"'],
    ["describeConfig", ["a"], 'resource: expected { topic: "name" }, { broker: id } or "cluster"'],
    ["alterConfig", ["cluster", { "retention.ms": 5 }], "the change of cluster is empty"],
    ["listOffsets", ["a", "first"], 'at: expected "earliest", "latest" or "maxTimestamp"'],
    [
      "listOffsets",
      ["a", { timestamp: -1 }],
      "at.timestamp: expected a Date or milliseconds since 1970",
    ],
    ["deleteRecords", ["a", [{ partition: 0 }]], "deletions[0].beforeOffset: expected an integer"],
    ["listTopics", [{ timeout: 5 }], "timeout: unknown option; did you mean timeoutMs?"],
    ["describeCluster", [{ signal: "x" }], 'signal: expected an AbortSignal, got "x"'],
  ])("of %s%j are refused", async (method, given, message) => {
    const error = await admin[method](...given).catch((reason: unknown) => reason);
    expect(isMillraceError(error) && error.message).toContain(`: ${message}`);
  });

  it("of any kind end in an error of ours, never in another", async () => {
    const isCall = (name: string): boolean => !["constructor", "close", "quorum"].includes(name);
    const callsOf = (object: object) =>
      Object.getOwnPropertyNames(Object.getPrototypeOf(object))
        .filter(isCall)
        .map((name) => (given: unknown[]) => (object as typeof admin)[name]?.(...given));
    const calls = [...callsOf(admin), ...callsOf((admin as unknown as Admin).quorum)];
    const texts = fc.constantFrom("a", "cluster", "latest", "highWatermark");
    const names = fc.constantFrom("name", "topic", "config", "partitions", "set", "timeoutMs");
    const value = fc.oneof(texts, fc.nat(), fc.anything({ withBigInt: true, withMap: true }));
    const argument = fc.oneof(
      value,
      fc.dictionary(names, value),
      fc.array(fc.dictionary(names, value)),
    );
    await fc.assert(
      fc.property(fc.constantFrom(...calls), fc.array(argument), async (run, given) => {
        const error = await run(given)?.catch((reason: unknown) => reason);
        if (!isMillraceError(error) && error instanceof Error) {
          throw error;
        }
      }),
      { numRuns: 1_000 },
    );
  });
});

it("refuses an unknown name whose loss would widen a token or a quota", async () => {
  const admin = new Admin({ client: cluster });
  await expect(admin.tokens.create({ scopes: [] } as object)).rejects.toThrow("scopes");
  const limits = { producer_byte_rate: 1 };
  await expect(admin.quotas.alter({ username: "a" } as object, limits)).rejects.toThrow("username");
});
