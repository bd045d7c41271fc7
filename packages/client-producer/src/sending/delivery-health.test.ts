import { expect, it } from "vitest";
import { createWarm, record, settle } from "../test-support/scripted-cluster.js";

it("says since when and why records do not get through, until they do", async () => {
  const { cluster, producer } = await createWarm();
  expect(producer.health()).toEqual({ stalledMs: 0, partitions: [] });
  const send = producer.send(record("a"));
  await settle();
  expect(producer.health().stalledMs).toBe(0);
  cluster.held[0]!.answerError("STORAGE_FULL");
  await settle();
  await cluster.advance(3_000);
  expect(producer.health()).toMatchObject({
    stalledMs: 3_000,
    partitions: [{ topic: "t", partition: 0, code: "STORAGE_FULL", stalledMs: 3_000 }],
  });
  cluster.held[1]!.answer();
  await send;
  expect(producer.health()).toEqual({ stalledMs: 0, partitions: [] });
});

it("forgets a trouble with the last record that had it", async () => {
  const { cluster, producer } = await createWarm();
  const send = producer.send(record("a"));
  await settle();
  cluster.held[0]!.answerError("MESSAGE_TOO_LARGE");
  await expect(send).rejects.toMatchObject({ code: "MESSAGE_TOO_LARGE" });
  expect(producer.health()).toEqual({ stalledMs: 0, partitions: [] });
});
