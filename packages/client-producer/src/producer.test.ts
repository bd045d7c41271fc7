import { MillraceError } from "@millrace/protocol";
import { describe, expect, it } from "vitest";
import { isDefinite } from "./batches/delivery-errors.js";
import type { ProducerOptions } from "./producer-config.js";
import { create, createWarm, record, settle } from "./test-support/scripted-cluster.js";

describe("Producer", () => {
  it("gives twenty concurrent sends twenty distinct offsets, in order", async () => {
    const { producer } = create();
    const sends = Array.from({ length: 20 }, (_, index) => producer.send(record(`${index}`)));
    const sent = await Promise.all(sends);
    expect(sent.map(({ offset }) => offset)).toEqual(Array.from({ length: 20 }, (_, i) => i));
    expect(sent[0]).toMatchObject({ topic: "t", partition: 0, replicas: 1, fsynced: true });
  });

  it("sends a lone record at once, and lets others gather while something is on its way", async () => {
    const { cluster, producer } = await createWarm({ lingerMs: 10 });
    const sends = [producer.send(record("a"))];
    await settle();
    expect(cluster.held).toHaveLength(1);
    for (const value of ["b", "c"]) {
      sends.push(producer.send(record(value)));
      await settle();
    }
    expect(cluster.held).toHaveLength(1);
    await cluster.advance(10);
    expect(cluster.held.map(({ batches }) => batches[0]!.values)).toEqual([["a"], ["b", "c"]]);
    for (const held of cluster.held) {
      held.answer();
    }
    await Promise.all(sends);
  });

  it("ends lingering when the answer leaves the connection idle", async () => {
    const { cluster, producer } = await createWarm({ lingerMs: 10_000 });
    void producer.send(record("a"));
    await settle();
    const second = producer.send(record("b"));
    await settle();
    cluster.held[0]!.answer();
    await settle();
    expect(cluster.held).toHaveLength(2);
    cluster.held[1]!.answer();
    await expect(second).resolves.toMatchObject({ offset: 2 });
  });

  it("sends the same bytes and sequence again after a lost answer", async () => {
    const { cluster, producer } = await createWarm();
    const send = producer.send(record("a"));
    await settle();
    cluster.held[0]!.fail("NETWORK_EXCEPTION");
    await settle();
    expect(cluster.held).toHaveLength(1);
    await cluster.advance(200);
    expect(cluster.held[1]!.batches[0]!.header).toEqual(cluster.held[0]!.batches[0]!.header);
    cluster.held[1]!.answer();
    await expect(send).resolves.toMatchObject({ offset: 1 });
    expect(producer.metrics().retries).toBe(1);
  });

  it("goes on under the next epoch after a batch was refused for good", async () => {
    const { cluster, producer } = await createWarm();
    const refused = producer.send(record("bad"));
    await settle();
    cluster.held[0]!.answerError("INVALID_RECORD");
    const error = await refused.catch((reason: unknown) => reason);
    expect(error).toMatchObject({ code: "INVALID_RECORD", fatal: false });
    expect(isDefinite(error)).toBe(true);
    void producer.send(record("good"));
    await settle();
    expect(cluster.held[1]!.batches[0]!.header).toMatchObject({
      producerId: 7,
      producerEpoch: 1,
      baseSequence: 0,
    });
    cluster.held[1]!.answer();
  });

  it.each([{}, { idempotent: false, acks: 1 as const }])(
    "splits a batch that has become too large for its topic, and keeps order and offsets, with %j",
    async (options) => {
      const { cluster, producer } = await createWarm(options);
      const blocker = producer.send(record("first"));
      await settle();
      const singles = ["a", "b", "c"].map((value) => producer.send(record(value)));
      const bulk = producer.send(["d", "e"].map(record));
      let isFlushed = false;
      const flushed = producer.flush().then(() => {
        isFlushed = true;
      });
      cluster.held[0]?.answer();
      await settle();
      expect(cluster.held[1]?.batches[0]?.values).toEqual(["a", "b", "c", "d", "e"]);
      cluster.held[1]?.answerError("MESSAGE_TOO_LARGE");
      await settle();
      const later = producer.send(record("z"));
      expect(cluster.held[2]?.batches[0]?.values).toEqual(["a", "b"]);
      expect(isFlushed).toBe(false);
      for (let turn = 2; turn < cluster.held.length; turn++) {
        cluster.held[turn]?.answer();
        await settle();
      }
      await Promise.all([blocker, flushed, later]);
      expect((await Promise.all(singles)).map(({ offset }) => offset)).toEqual([2, 3, 4]);
      expect([...(await bulk)].map(({ offset }) => offset)).toEqual([5, 6]);
      expect(cluster.log).toEqual(["warm", "first", "a", "b", "c", "d", "e", "z"]);
      expect(producer.metrics()).toMatchObject({
        recordsAcknowledged: 8,
        recordsFailed: 0,
        batchesFailed: 0,
        bufferUsedBytes: 0,
      });
    },
  );

  it("fails a lone record that is too large for its topic, and splits down to it", async () => {
    const { cluster, producer } = await createWarm({ lingerMs: 5 });
    const blocker = producer.send(record("first"));
    await settle();
    const sends = ["a", "huge", "c"].map((value) => producer.send(record(value)));
    const outcomes = Promise.allSettled(sends);
    cluster.held[0]?.answer();
    await settle();
    for (let turn = 1; turn < cluster.held.length; turn++) {
      const held = cluster.held[turn];
      if (held?.batches.some(({ values }) => values.includes("huge")) === true) {
        held.answerError("MESSAGE_TOO_LARGE");
      } else {
        held?.answer();
      }
      await cluster.advance(10);
    }
    await blocker;
    const [first, second, third] = await outcomes;
    expect([first?.status, third?.status]).toEqual(["fulfilled", "fulfilled"]);
    expect(second).toMatchObject({ reason: { code: "MESSAGE_TOO_LARGE" } });
    expect(second?.status === "rejected" && isDefinite(second.reason)).toBe(true);
    expect(cluster.log).toEqual(["warm", "first", "a", "c"]);
  });

  it("says that the outcome is open when time runs out with a request unanswered", async () => {
    const { cluster, producer } = await createWarm({
      deliveryTimeoutMs: 2_000,
      requestTimeoutMs: 1_000,
    });
    const send = producer.send(record("a")).catch((reason: unknown) => reason);
    await settle();
    await cluster.advance(2_000);
    const error = await send;
    expect(error).toMatchObject({ code: "DELIVERY_TIMEOUT" });
    expect(isDefinite(error)).toBe(false);
  });

  it("refuses a record over the topic's limit before it is buffered, and takes one just below", async () => {
    const { cluster, producer } = create();
    cluster.maxMessageBytes = 1_000;
    const error = await producer.send(record("x".repeat(1_000))).catch((reason: unknown) => reason);
    expect(error).toMatchObject({ code: "RECORD_TOO_LARGE" });
    expect(isDefinite(error)).toBe(true);
    expect(producer.metrics()).toMatchObject({ recordsBuffered: 0, bufferUsedBytes: 0 });
    await expect(producer.send(record("x".repeat(900)))).resolves.toMatchObject({ offset: 0 });
  });

  it("makes senders wait in line while the buffer is full, and frees it with the answer", async () => {
    const { cluster, producer } = await createWarm({ bufferBytes: 1_024, batchBytes: 512 });
    const sends = Array.from({ length: 10 }, (_, index) =>
      producer.send({ topic: "t", value: `${index}`.padStart(300, "0") }),
    );
    await settle();
    expect(producer.metrics().waitingSends).toBeGreaterThan(0);
    expect(producer.metrics().bufferUsedBytes).toBeLessThanOrEqual(1_024);
    cluster.isHolding = false;
    for (const held of cluster.held) {
      held.answer();
    }
    const sent = await Promise.all(sends);
    expect(sent.map(({ offset }) => offset)).toEqual(Array.from({ length: 10 }, (_, i) => i + 1));
    expect(producer.metrics().bufferUsedBytes).toBe(0);
  });

  it("lets no later call between the records of one list that waits for the topic", async () => {
    const { cluster, producer } = create();
    const list = producer.send(["a", "b", "c"].map(record));
    const single = producer.send(record("d"));
    await Promise.all([list, single]);
    expect(cluster.log).toEqual(["a", "b", "c", "d"]);
  });

  it("lets no later call between the records of one list that waits for room", async () => {
    const { cluster, producer } = await createWarm({ bufferBytes: 1_024, batchBytes: 512 });
    const values = Array.from({ length: 12 }, (_, index) => `${index}`.padStart(300, "0"));
    const first = producer.send(values.slice(0, 5).map(record));
    const second = producer.send(record(values[5] ?? ""));
    const third = producer.send(values.slice(6, 11).map(record));
    const fourth = producer.send(record(values[11] ?? ""));
    await settle();
    expect(producer.metrics().bufferUsedBytes).toBeLessThanOrEqual(1_024);
    cluster.isHolding = false;
    for (const held of cluster.held) {
      held.answer();
    }
    await Promise.all([first, second, third, fourth]);
    expect(cluster.log).toEqual(["warm", ...values]);
    expect(producer.metrics()).toMatchObject({ bufferUsedBytes: 0, waitingSends: 0 });
  });

  it("lets no later call in when one of a list takes less room than was set aside for it", async () => {
    const { cluster, producer } = await createWarm({ bufferBytes: 4_096, batchBytes: 1_024 });
    const values = Array.from({ length: 150 }, (_, index) => `record ${index}`);
    const sends: Promise<unknown>[] = [];
    for (let at = 0; at < values.length; at += 7) {
      sends.push(producer.send(values.slice(at, at + 6).map(record)));
      sends.push(producer.send(values.slice(at + 6, at + 7).map(record)));
    }
    await settle();
    cluster.isHolding = false;
    for (const held of cluster.held) {
      held.answer();
    }
    await Promise.all(sends);
    expect(cluster.log).toEqual(["warm", ...values]);
  });

  it("keeps the order of each topic's records when one list names several topics", async () => {
    const { cluster, producer } = create();
    const list = producer.send([record("a"), { topic: "nope", value: "x" }, record("b")]);
    const single = producer.send(record("c"));
    await expect(list).rejects.toMatchObject({ details: { failed: 1, acknowledged: 2 } });
    await single;
    expect(cluster.log).toEqual(["a", "b", "c"]);
  });

  it("gives up waiting for room after maxBlockMs", async () => {
    const { cluster, producer } = await createWarm({
      bufferBytes: 1_024,
      batchBytes: 512,
      maxBlockMs: 50,
    });
    const kept = producer.send({ topic: "t", value: "x".repeat(900) });
    const waiting = producer.send({ topic: "t", value: "y".repeat(900) });
    const error = waiting.catch((reason: unknown) => reason);
    await settle();
    await cluster.advance(50);
    expect(await error).toMatchObject({ code: "BUFFER_FULL" });
    cluster.held[0]!.answer();
    await kept;
  });

  it("withdraws a waiting record on abort, and says that one on its way cannot be recalled", async () => {
    const { cluster, producer } = await createWarm({ bufferBytes: 1_024, batchBytes: 512 });
    const controller = new AbortController();
    const { signal } = controller;
    const sends = ["x", "y"].map((value) =>
      producer.send({ topic: "t", value: value.repeat(900) }, { signal }).catch((error) => error),
    );
    await settle();
    controller.abort();
    const [onItsWay, waiting] = await Promise.all(sends);
    expect(isDefinite(onItsWay)).toBe(false);
    expect(isDefinite(waiting)).toBe(true);
    cluster.held[0]!.answer();
    await producer.flush();
    expect(cluster.log).toEqual(["warm", "x".repeat(900)]);
  });

  it("takes a record back on abort while its batch waits, and stores the others once and in order", async () => {
    const { cluster, producer } = await createWarm();
    const sends: Promise<unknown>[] = [producer.send(record("first"))];
    await settle();
    const impatient = new AbortController();
    const aborted: Promise<unknown>[] = [];
    for (const value of ["a", "b", "c", "d", "e"]) {
      const signal = "bde".includes(value) ? impatient.signal : undefined;
      (signal === undefined ? sends : aborted).push(producer.send(record(value), { signal }));
    }
    const list = producer.send([record("f"), record("g")]);
    const errors = Promise.allSettled(aborted);
    impatient.abort();
    for (const outcome of await errors) {
      expect(outcome).toMatchObject({ reason: { code: "ABORTED", details: { definite: true } } });
    }
    cluster.isHolding = false;
    cluster.held[0]?.answer();
    const offsets = (await Promise.all(sends)) as { readonly offset: number }[];
    expect(offsets.map(({ offset }) => offset)).toEqual([1, 2, 3]);
    expect([...(await list)].map(({ offset }) => offset)).toEqual([4, 5]);
    expect(cluster.log).toEqual(["warm", "first", "a", "c", "f", "g"]);
    expect(producer.metrics()).toMatchObject({ recordsAcknowledged: 6, recordsFailed: 3 });
  });

  it("stores nothing later of what was aborted while no broker could be reached, and closes at once", async () => {
    const { cluster, producer } = await createWarm();
    const impatient = new AbortController();
    const { signal } = impatient;
    const first = producer.send(record("a"), { signal });
    await settle();
    cluster.held[0]?.fail("CONNECTION_FAILED");
    await settle();
    const errors = Promise.allSettled([first, producer.send(record("b"), { signal })]);
    impatient.abort();
    for (const outcome of await errors) {
      expect(outcome).toMatchObject({ reason: { code: "ABORTED", details: { definite: true } } });
    }
    await producer.flush();
    cluster.isHolding = false;
    await cluster.advance(60_000);
    await producer.send(record("again"));
    await producer.close();
    expect(cluster.log).toEqual(["warm", "again"]);
  });

  it("is sure that nothing is stored of what waited for a connection until its time was over", async () => {
    const { cluster, producer } = await createWarm({ deliveryTimeoutMs: 2_000 });
    cluster.isAway = true;
    const late = Promise.allSettled([producer.send(record("late"))]);
    await settle();
    await cluster.advance(2_000);
    const impatient = new AbortController();
    const aborted = Promise.allSettled([producer.send(record("a"), { signal: impatient.signal })]);
    await settle();
    impatient.abort();
    for (const [outcome] of [await late, await aborted]) {
      expect(outcome).toMatchObject({ reason: { details: { definite: true } } });
    }
    cluster.isAway = false;
    cluster.isHolding = false;
    await cluster.advance(1_000);
    await producer.send(record("again"));
    expect(cluster.log).toEqual(["warm", "again"]);
  });

  it("does not send again what was aborted while its request waited for a connection", async () => {
    const { cluster, producer } = await createWarm();
    const impatient = new AbortController();
    const sent = producer.send(record("a"), { signal: impatient.signal });
    await settle();
    impatient.abort();
    await expect(sent).rejects.toMatchObject({ code: "ABORTED", details: { definite: false } });
    cluster.held[0]?.fail("CONNECTION_FAILED");
    await producer.flush();
    cluster.isHolding = false;
    await cluster.advance(60_000);
    await producer.send(record("again"));
    expect(cluster.log).toEqual(["warm", "again"]);
  });

  it("says of a send that timed out by signal what an AbortSignal.timeout gives, and that it may succeed later", async () => {
    const { cluster, producer } = create();
    cluster.isSilent = true;
    const reasons = [new DOMException("too late", "TimeoutError"), new Error("stop")];
    for (const reason of reasons) {
      const controller = new AbortController();
      const { signal } = controller;
      const sends = [
        producer.send(record("a"), { signal }),
        producer.send([record("b")], { signal }),
      ];
      const errors = Promise.allSettled(sends);
      controller.abort(reason);
      const retriable = reason.name === "TimeoutError";
      const expected = { name: "AbortError", code: "ABORTED", retriable, fatal: false };
      const [single, list] = await errors;
      expect(single).toMatchObject({ reason: { ...expected, cause: reason } });
      expect(list).toMatchObject({ reason: { ...expected, cause: { cause: reason } } });
    }
  });

  it("ends the wait for a whole list on abort: the rest is withdrawn, what is on its way goes on", async () => {
    const { cluster, producer } = await createWarm({ bufferBytes: 1_024, batchBytes: 512 });
    const controller = new AbortController();
    const list = ["a", "b", "c"].map((value) => record(value.repeat(400)));
    const send = producer.send(list, { signal: controller.signal });
    const error = send.catch((reason: unknown) => reason);
    await settle();
    controller.abort();
    expect(await error).toMatchObject({
      code: "ABORTED",
      details: { failed: 3, acknowledged: 0, definite: false },
    });
    expect(producer.metrics().waitingSends).toBe(0);
    cluster.isHolding = false;
    cluster.held[0]?.answer();
    await producer.flush();
    expect(cluster.log).toEqual(["warm", "a".repeat(400)]);
  });

  it("fails what is left of a list when no room comes for its next record", async () => {
    const options = { bufferBytes: 1_024, batchBytes: 512, maxBlockMs: 50 };
    const { cluster, producer } = await createWarm(options);
    const list = ["a", "b", "c"].map((value) => record(value.repeat(400)));
    const error = producer.send(list).catch((reason: unknown) => reason);
    await settle();
    await cluster.advance(50);
    cluster.isHolding = false;
    cluster.held[0]?.answer();
    expect(await error).toMatchObject({
      code: "BUFFER_FULL",
      details: { failed: 2, acknowledged: 1 },
    });
  });

  it("ends send within deliveryTimeoutMs when the topic's metadata does not come (Jepsen: TigerBeetle 0.16.11)", async () => {
    const { cluster, producer } = create({ deliveryTimeoutMs: 2_000 });
    cluster.isSilent = true;
    const first = producer.send(record("a")).catch((reason: unknown) => reason);
    await cluster.advance(500);
    const second = producer.send(record("b")).catch((reason: unknown) => reason);
    await cluster.advance(1_499);
    expect(producer.metrics().waitingSends).toBe(2);
    await cluster.advance(1);
    expect(await first).toMatchObject({ code: "DELIVERY_TIMEOUT", retriable: true });
    expect(producer.metrics().waitingSends).toBe(1);
    await cluster.advance(500);
    expect(await second).toMatchObject({ code: "DELIVERY_TIMEOUT", retriable: true });
  });

  it("ends send within deliveryTimeoutMs when the buffer stays full", async () => {
    const { cluster, producer } = await createWarm({
      deliveryTimeoutMs: 2_000,
      requestTimeoutMs: 1_000,
      bufferBytes: 1_024,
      batchBytes: 512,
    });
    const sends = ["a", "b"].map((value) =>
      producer.send(record(value.repeat(400))).catch((reason: unknown) => reason),
    );
    await settle();
    await cluster.advance(2_000);
    const [onItsWay, waiting] = await Promise.all(sends);
    expect(onItsWay).toMatchObject({ code: "DELIVERY_TIMEOUT", details: { definite: false } });
    expect(waiting).toMatchObject({ code: "BUFFER_FULL", details: { definite: true } });
  });

  it("counts the time that a record waited for room as part of its delivery", async () => {
    const { cluster, producer } = await createWarm({
      deliveryTimeoutMs: 2_000,
      requestTimeoutMs: 1_000,
      bufferBytes: 1_024,
      batchBytes: 512,
    });
    const first = producer.send(record("a".repeat(400)));
    const second = producer.send(record("b".repeat(400))).catch((reason: unknown) => reason);
    await settle();
    await cluster.advance(1_500);
    cluster.held[0]?.answer();
    await first;
    await settle();
    expect(cluster.held).toHaveLength(2);
    await cluster.advance(500);
    expect(await second).toMatchObject({ code: "DELIVERY_TIMEOUT" });
  });

  it("fails at once for a topic that does not exist", async () => {
    const { producer } = create();
    await expect(producer.send({ topic: "nope", value: "x" })).rejects.toMatchObject({
      code: "UNKNOWN_TOPIC_OR_PARTITION",
    });
  });

  it("names the error code once, however deep the error comes from", async () => {
    const { cluster, producer } = create();
    cluster.topicError = new MillraceError("CONNECTION_FAILED", "nothing listens there");
    const reason = "t: nothing listens there (the record is not stored)";
    await expect(producer.send(record("a"))).rejects.toMatchObject({
      message: `CONNECTION_FAILED: ${reason}`,
    });
    await expect(producer.send(["a", "b"].map(record))).rejects.toMatchObject({
      message: `CONNECTION_FAILED: 2 of 2 records failed, the first: ${reason}`,
    });
  });

  it("returns the metadata of many records in the order given, from all their partitions", async () => {
    const { cluster, producer } = create({ partitioner: "roundRobin" });
    cluster.partitionCount = 3;
    const sent = await producer.send(["a", "b", "c", "d", "e"].map(record));
    expect(sent).toHaveLength(5);
    for (const [index, value] of ["a", "b", "c", "d", "e"].entries()) {
      const { partition, offset } = sent.at(index)!;
      expect(cluster.logs.get(partition)![offset]).toBe(value);
    }
    expect(sent.toArray().map(({ partition }) => partition)).toEqual([0, 1, 2, 0, 1]);
    expect(sent.at(5)).toBeUndefined();
  });

  it("tells of many records how many failed", async () => {
    const { producer } = create();
    const send = producer.send([record("a"), { topic: "t", value: "b", partition: 9 }]);
    await expect(send).rejects.toMatchObject({
      code: "INVALID_ARGUMENT",
      details: { failed: 1, acknowledged: 1, definite: false },
    });
    expect(producer.metrics()).toMatchObject({ recordsBuffered: 1, recordsAcknowledged: 1 });
  });

  it("flushes on close, refuses afterwards, and closes twice without harm", async () => {
    const { cluster, producer } = create({ lingerMs: 1_000 });
    const sends = ["a", "b"].map((value) => producer.send(record(value)));
    await Promise.all([producer.close(), producer.close()]);
    await Promise.all(sends);
    expect(cluster.log).toEqual(["a", "b"]);
    await expect(producer.send(record("c"))).rejects.toMatchObject({ code: "CLOSED" });
  });

  it("gives up what is unanswered when close runs out of time", async () => {
    const { cluster, producer } = await createWarm();
    const send = producer.send(record("a")).catch((reason: unknown) => reason);
    await settle();
    const closing = producer.close({ timeoutMs: 100 });
    await cluster.advance(100);
    await closing;
    const error = await send;
    expect(error).toMatchObject({ code: "CLOSED" });
    expect(isDefinite(error)).toBe(false);
  });

  it("with acks 0 resolves without an offset once the record is handed over", async () => {
    const { cluster, producer } = create({ acks: 0 });
    cluster.isHolding = true;
    await expect(producer.send(record("a"))).resolves.toMatchObject({ offset: -1, replicas: 0 });
  });

  it("has one batch of a partition out at a time without idempotence", async () => {
    const { cluster, producer } = await createWarm({ idempotent: false, lingerMs: 0 });
    for (const value of ["a", "b"]) {
      void producer.send(record(value));
      await settle();
    }
    expect(cluster.held).toHaveLength(1);
    expect(cluster.held[0]!.batches[0]!.header.producerId).toBe(-1);
    cluster.held[0]!.answer();
    await settle();
    expect(cluster.held[1]!.batches[0]!.values).toEqual(["b"]);
    cluster.held[1]!.answer();
    await producer.flush();
  });
});

describe("producer options", () => {
  it.each([
    [{ acks: 1, idempotent: true }, /idempotent: needs acks "all"/],
    [{ lingerMs: -1 }, /lingerMs: expected a number from 0/],
    [
      { deliveryTimeoutMs: 10, requestTimeoutMs: 10 },
      /deliveryTimeoutMs: expected at least lingerMs/,
    ],
    [{ batchBytes: 2_000_000 }, /batchBytes: expected at most maxRequestBytes/],
    [{ compression: "zstd" }, /cannot write zstd; choose one of none/],
    [{ compression: "brotli" as never }, /compression: expected one of none/],
    [{ compressionLevel: 3 }, /none has no levels/],
    [{ maxInFlight: 6 }, /maxInFlight: expected an integer from 1 to 5/],
    [{ partitioner: "random" }, /partitioner: expected "sticky"/],
    [{ linger: 5 }, /linger: unknown option; did you mean lingerMs\?/],
    [{ lingerMs: "soon" }, /lingerMs: Expected a duration/],
    [{ acks: 2 }, /acks: expected "all", 1, 0 or -1, got 2/],
  ])("refuses %j", (options, message) => {
    expect(() => create(options as ProducerOptions)).toThrow(message);
  });
});
