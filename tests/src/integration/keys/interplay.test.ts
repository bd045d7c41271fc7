import { Kafka, logLevel, Partitioners } from "kafkajs";
import { MillraceError } from "millrace";
import { Client } from "millrace/internal";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { take, texts, useKeyedTopics } from "./keyed-topics.js";

const keyed = useKeyedTopics({ config: { "log.cleaner.backoff.ms": "50" } });
const pollOptions = { timeout: 20_000 };

/** Returns a client that loses the response to its first append, after `meanwhile` has run. */
function losingOneResponse(meanwhile) {
  const client = keyed.broker.client();
  const cluster = Client.clusterOf(client);
  const request = cluster.request.bind(cluster);
  cluster.request = async (...parts) => {
    const answer = await request(...parts);
    if (!["appendKeys", "produceExpecting"].includes(parts[1])) {
      return answer;
    }
    cluster.request = request;
    await meanwhile();
    throw new MillraceError("NETWORK_EXCEPTION");
  };
  return client;
}

describe("after a lost response", () => {
  it.each(["none", "any"])("an append that expects %s gets its first answer", async (version) => {
    const topic = await keyed.create();
    const client = losingOneResponse(async () => {
      await keyed.client.producer().send({ topic, key: "a", value: "later" });
      await keyed.broker.restart();
    });
    const appended = await client.key(topic, "a").append({ value: "mine" }, { expect: version });
    const { records } = await client.key(topic, "a").read();
    expect([texts(records), appended]).toEqual([
      ["mine", "later"],
      { version: records[0].version },
    ]);
  });

  it("a transaction commits, although another record has followed its own", async () => {
    const topic = await keyed.create();
    const client = losingOneResponse(() =>
      keyed.client.producer().send({ topic, key: "a", value: "later" }),
    );
    const log = client.key(topic, "a");
    await client.transaction((tx) => tx.append(log, { value: "mine" }, { expect: "none" }));
    expect(texts((await log.read()).records)).toEqual(["mine", "later"]);
  });

  it.each(["none", "any"])(
    "an append that expects %s and was compacted has an unknown outcome",
    async (version) => {
      const config = {
        "cleanup.policy": "compact",
        "segment.bytes": "150",
        "min.cleanable.dirty.ratio": "0",
      };
      const topic = await keyed.create(config, 1);
      const log = keyed.client.key(topic, "a");
      const client = losingOneResponse(() =>
        vi.waitFor(async () => {
          await log.append({ value: "later" }, { expect: "any" });
          expect(texts((await log.read()).records)).not.toContain("mine");
        }, pollOptions),
      );
      const appended = client.key(topic, "a").append({ value: "mine" }, { expect: version });
      await expect(appended).rejects.toMatchObject({
        code: "APPEND_OUTCOME_UNKNOWN",
        details: { definite: false },
      });
      expect(await log.read()).toMatchObject({ mayBeIncomplete: true });
    },
  );
});

it.each([
  ["commit", "VERSION_CONFLICT", "kafka"],
  ["abort", "stored", "mine"],
])(
  "a Kafka client's open transaction holds up only its key, until its %s",
  async (end, outcome, value) => {
    const topic = await keyed.create({}, 1);
    const kafka = new Kafka({
      brokers: [new URL(keyed.broker.url).host],
      logLevel: logLevel.NOTHING,
    });
    const producer = kafka.producer({
      transactionalId: topic,
      createPartitioner: Partitioners.DefaultPartitioner,
    });
    await producer.connect();
    onTestFinished(() => producer.disconnect());
    const transaction = await producer.transaction();
    await transaction.send({ topic, messages: [{ key: "held", value: "kafka" }] });

    const [held, free] = ["held", "free"].map((key) => keyed.client.key(topic, key));
    const watched = take(held.watch(), 1);
    const waiting = held.append({ value: "mine" }, { expect: "none" }).then(
      () => "stored",
      ({ code }) => code,
    );
    const [live] = await Promise.all([
      take(free.watch(), 1),
      free.append({ value: "1" }, { expect: "none" }),
    ]);
    expect(texts([...live, ...(await free.read()).records])).toEqual(["1", "1"]);
    await expect(held.read({ timeoutMs: 200 })).rejects.toMatchObject({
      code: "REQUEST_TIMED_OUT",
    });

    await transaction[end]();
    expect([await waiting, texts(await watched), texts((await held.read()).records)]).toEqual([
      outcome,
      [value],
      [value],
    ]);
  },
);

it("a delayed record changes the version when it is delivered", async () => {
  const topic = await keyed.create();
  const log = keyed.client.key(topic, "a");
  const { version } = await log.append({ value: "1" }, { expect: "none" });
  await keyed.client.producer().send({ topic, key: "a", value: "2", delayMs: 10 });
  expect(texts(await take(log.watch({ after: version }), 1))).toEqual(["2"]);
  await expect(log.append({ value: "3" }, { expect: version })).rejects.toMatchObject({
    code: "VERSION_CONFLICT",
  });
});
