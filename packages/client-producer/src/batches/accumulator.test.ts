import { RecordBatchBuilder } from "@millrace/protocol";
import { describe, expect, it } from "vitest";
import { Accumulator, type Leaders, type NodeRequest } from "./accumulator.js";
import { BatchBuffers } from "./batch-buffers.js";
import type { BulkReceiver, ProducerBatch } from "./producer-batch.js";

const TIMEOUT_MS = 1_000;
const LINGER_MS = 5;
const ACKNOWLEDGED = { baseOffset: 0, logAppendTime: -1, replicas: 1, fsynced: true };

/** One node that leads everything, with nothing on its way to it. */
function nodeWith(maxRequestBytes: number, requestsOut = 0): Leaders {
  return {
    leaderOf: () => 1,
    requestsInFlight: () => requestsOut,
    maxRequestBytes: () => maxRequestBytes,
  };
}

function accumulatorOf(done: ProducerBatch[] = [], buffers = new BatchBuffers(0)): Accumulator {
  const accumulator = new Accumulator({
    batchBytes: 100_000,
    lingerMs: LINGER_MS,
    maxInFlight: 5,
    deliveryTimeoutMs: TIMEOUT_MS,
    isIdempotent: true,
    buffers,
    onOpened: () => {},
    onClosed: () => {},
    onDone: (batch) => done.push(batch),
  });
  accumulator.identity = { producerId: 1, producerEpoch: 0 };
  return accumulator;
}

function append(accumulator: Accumulator, partition: number, nowMs: number): ProducerBatch {
  const record = { key: null, value: new Uint8Array(1_000), timestamp: nowMs };
  return accumulator.append(accumulator.destination("topic", 0, nowMs), partition, record, 1_100);
}

const partitionsOf = (requests: readonly NodeRequest[]): number[] =>
  (requests[0]?.batches ?? []).map(({ partition }) => partition);

describe("a drain of many partitions", () => {
  it("puts the batches of all partitions that are ready into one request", () => {
    const accumulator = accumulatorOf();
    const all = Array.from({ length: 1_000 }, (_, partition) => partition);
    for (const partition of all) {
      append(accumulator, partition, 0);
    }
    const node = nodeWith(10_000_000);
    expect(partitionsOf(accumulator.drain(0, node))).toEqual(all);
    expect(accumulator.drain(0, node).length).toBe(0);
  });

  it("serves those first, the next time, whose batches did not fit", () => {
    const accumulator = accumulatorOf();
    const room = nodeWith(3_500);
    const served: number[] = [];
    for (let round = 0; round < 5; round++) {
      for (let partition = 0; partition < 7; partition++) {
        append(accumulator, partition, 0);
      }
      const requests = accumulator.drain(0, room);
      served.push(...partitionsOf(requests));
      for (const batch of requests[0]?.batches ?? []) {
        accumulator.acknowledged(batch, ACKNOWLEDGED);
      }
    }
    const times = Array.from(
      { length: 7 },
      (_, partition) => served.filter((one) => one === partition).length,
    );
    // The batches of those who wait grow, so that fewer and fewer fit; still nobody is left out.
    expect(Math.min(...times)).toBeGreaterThan(0);
  });

  it("takes nothing while as many requests are out as may be, and says when lingering ends", () => {
    const accumulator = accumulatorOf();
    append(accumulator, 0, 10);
    append(accumulator, 1, 12);
    expect(accumulator.drain(12, nodeWith(10_000, 5)).length).toBe(0);
    expect(accumulator.nextWakeMs(12)).toBe(10 + LINGER_MS);
    expect(partitionsOf(accumulator.drain(15, nodeWith(10_000, 4)))).toEqual([0, 1]);
  });

  it("lets younger batches linger until the oldest one is due, and then sends all", () => {
    const accumulator = accumulatorOf();
    const busy = nodeWith(10_000, 1);
    for (const partition of [0, 1, 2]) {
      append(accumulator, partition, 10 + partition);
    }
    expect(accumulator.drain(9 + LINGER_MS, busy).length).toBe(0);
    expect(partitionsOf(accumulator.drain(10 + LINGER_MS, busy))).toEqual([0, 1, 2]);
  });
});

describe("the delivery timeout", () => {
  it("ends each batch at its own time, whether it left or not", () => {
    const accumulator = accumulatorOf();
    const sent = append(accumulator, 0, 0);
    accumulator.drain(0, nodeWith(10_000));
    const waiting = append(accumulator, 1, 100);
    const later = append(accumulator, 2, 200);
    accumulator.expire(TIMEOUT_MS - 1, undefined);
    expect([sent, waiting, later].map(({ isSettled }) => isSettled)).toEqual([false, false, false]);
    accumulator.expire(TIMEOUT_MS, undefined);
    expect([sent, waiting, later].map(({ isSettled }) => isSettled)).toEqual([true, false, false]);
    expect(accumulator.nextWakeMs(TIMEOUT_MS)).toBe(TIMEOUT_MS + 100);
    accumulator.expire(TIMEOUT_MS + 100, undefined);
    expect([waiting, later].map(({ error }) => error?.code)).toEqual([
      "DELIVERY_TIMEOUT",
      undefined,
    ]);
    accumulator.expire(TIMEOUT_MS + 200, undefined);
    expect(later.error?.code).toBe("DELIVERY_TIMEOUT");
  });

  it("is each record's own, also in a batch that waited for long, which leaves without the late ones", () => {
    const accumulator = accumulatorOf();
    const told: string[] = [];
    const refused: number[] = [];
    const receiver: BulkReceiver = {
      settle: ({ firstDelta, firstIndex, count }) =>
        told.push(`list ${firstIndex}+${count} at ${firstDelta}`),
      refuse: (count, { details }) => {
        refused.push(count);
        expect(details["definite"]).toBe(true);
      },
    };
    const send = (nowMs: number): ProducerBatch => {
      const batch = append(accumulator, 0, nowMs);
      batch.addSingle({
        delta: batch.recordCount - 1,
        timestamp: nowMs,
        resolve: ({ offset }) => told.push(`${nowMs} at ${offset}`),
        reject: ({ code, details }) => told.push(`${nowMs} ${code} ${details["definite"]}`),
      });
      return batch;
    };
    const batch = send(0);
    for (const [index, nowMs] of [300, 600, 900].entries()) {
      expect(send(nowMs)).toBe(batch);
      append(accumulator, 0, nowMs);
      batch.addBulk(receiver, index, batch.recordCount - 1);
    }
    accumulator.expire(TIMEOUT_MS, undefined);
    expect(told.splice(0)).toEqual(["0 DELIVERY_TIMEOUT true"]);
    expect(accumulator.nextWakeMs(TIMEOUT_MS)).toBe(TIMEOUT_MS + 300);
    accumulator.expire(TIMEOUT_MS + 300, undefined);
    expect(told.splice(0)).toEqual(["300 DELIVERY_TIMEOUT true"]);
    expect(refused).toEqual([1]);
    expect(accumulator.drain(TIMEOUT_MS + 300, nodeWith(10_000))[0]?.batches).toEqual([batch]);
    expect([batch.recordCount, batch.sequence?.baseSequence]).toEqual([4, 0]);
    accumulator.acknowledged(batch, { ...ACKNOWLEDGED, baseOffset: 50 });
    expect(told).toEqual(["600 at 50", "900 at 52", "list 1+1 at 1", "list 2+1 at 3"]);
  });

  it("leaves open what became of a late record whose batch has left, and goes on for the others", () => {
    const accumulator = accumulatorOf();
    const told: unknown[] = [];
    const send = (nowMs: number): ProducerBatch => {
      const batch = append(accumulator, 0, nowMs);
      batch.addSingle({
        delta: batch.recordCount - 1,
        timestamp: nowMs,
        resolve: ({ offset }) => told.push(offset),
        reject: ({ details }) => told.push(details["definite"]),
      });
      return batch;
    };
    const batch = send(0);
    send(500);
    accumulator.drain(500, nodeWith(10_000));
    accumulator.expire(TIMEOUT_MS, undefined);
    expect(told).toEqual([false]);
    accumulator.acknowledged(batch, { ...ACKNOWLEDGED, baseOffset: 50 });
    expect(told).toEqual([false, 51]);
  });

  it("holds for a batch that came when all before it were done", () => {
    const done: ProducerBatch[] = [];
    const accumulator = accumulatorOf(done);
    const first = append(accumulator, 0, 0);
    accumulator.drain(0, nodeWith(10_000));
    accumulator.acknowledged(first, ACKNOWLEDGED);
    expect(accumulator.nextWakeMs(0)).toBe(Number.POSITIVE_INFINITY);
    accumulator.expire(TIMEOUT_MS * 5, undefined);
    const second = append(accumulator, 0, TIMEOUT_MS * 5);
    accumulator.expire(TIMEOUT_MS * 6 - 1, undefined);
    expect(second.isSettled).toBe(false);
    accumulator.expire(TIMEOUT_MS * 6, undefined);
    expect(second.error?.code).toBe("DELIVERY_TIMEOUT");
    expect(done).toEqual([first, second]);
  });
});

it("has one buffer for all batches of one text each, one after the other", () => {
  const buffers = new BatchBuffers(1_000_000);
  const accumulator = accumulatorOf([], buffers);
  const record = { key: null, value: "x".repeat(1_000), timestamp: 0 };
  const estimatedBytes = RecordBatchBuilder.estimateBytes(record);
  for (let count = 0; count < 10; count++) {
    const destination = accumulator.destination("topic", 0, count);
    const batch = accumulator.append(destination, 0, record, estimatedBytes);
    accumulator.isUrgent = true;
    accumulator.drain(count, nodeWith(1_000_000));
    accumulator.acknowledged(batch, ACKNOWLEDGED);
    batch.releaseBuffers(buffers);
  }
  expect(buffers.keptBytes).toBeGreaterThan(0);
  expect(buffers.keptBytes).toBeLessThan(2 * estimatedBytes);
});

it("needs no fresh memory for batches that outgrow their buffers, once the pool has some", () => {
  const buffers = new BatchBuffers(1_000_000);
  const accumulator = accumulatorOf([], buffers);
  const used = new Set<ArrayBufferLike>();
  for (let round = 0; round < 100; round++) {
    const recordCount = round % 2 === 0 ? 1 : 20;
    const [batch] = Array.from({ length: recordCount }, () => append(accumulator, 0, round));
    expect(batch?.recordCount).toBe(recordCount);
    accumulator.drain(round, nodeWith(1_000_000));
    accumulator.acknowledged(batch as ProducerBatch, ACKNOWLEDGED);
    used.add(batch.builder.recordBytes.buffer);
    batch.releaseBuffers(buffers);
  }
  expect(used.size).toBeLessThan(5);
});
