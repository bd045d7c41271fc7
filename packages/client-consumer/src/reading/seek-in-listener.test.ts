// Listeners are called while a batch is read, and that batch must not undo their seek.

import { EXPIRY_HEADER } from "@millrace/protocol";
import { expect, it } from "vitest";
import { inTime } from "../test-support/in-time.js";

const readers = {
  async loop(consumer, take) {
    for await (const record of consumer) {
      take(record);
    }
  },
  async batches(consumer, take) {
    for await (const batch of consumer.batches()) {
      [...batch].forEach(take);
    }
  },
  async poll(consumer, take) {
    for (;;) {
      (await consumer.poll({ maxRecords: 1 })).forEach(take);
    }
  },
  run: (consumer, take) => consumer.run(take),
  runBatches: (consumer, take) => consumer.runBatches((list) => list.forEach(take)),
};

it.each(Object.keys(readers))("a listener of `expired` can seek back: %s", (reader) =>
  inTime({}, async ({ consumer, log, sleep }) => {
    log.append(["a"]);
    const values = [];
    const stopListening = consumer.on("expired", () => {
      stopListening();
      values.push("seek");
      consumer.seek("t", 0, 0);
    });
    readers[reader](consumer, (record) => void values.push(record.text())).catch(() => {});
    await sleep(5_000);
    log.append(["old"], { headers: [{ key: EXPIRY_HEADER, value: "1" }] });
    await sleep(5_000);
    log.append(["b"]);
    await sleep(5_000);
    expect(values).toEqual(["a", "seek", "a", "b"]);
  }),
);
