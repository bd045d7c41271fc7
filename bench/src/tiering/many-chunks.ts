// npm run verify -- s3 bench/dist/tiering/many-chunks.js
//
// Compares a broker's start time and memory with 1,000 and 10,000 chunks in a partition. It needs
// Linux.

import { readFileSync } from "node:fs";
import { MeasuredBroker, s3Endpoint, TOPIC } from "./broker.js";

const SEGMENT_BYTES = 100_000;
const STARTS = 3;

const url = `s3://millrace/many-chunks?endpoint=${s3Endpoint()}`;
const settings = { "remote.storage.url": url, "remote.storage.chunk.bytes": "1024" };
await using broker = await MeasuredBroker.start(settings, SEGMENT_BYTES);
const producer = broker.client.producer();

function residentMib(): number {
  const status = readFileSync(`/proc/${broker.process.pid}/status`, "utf8");
  return Math.round(Number(/VmRSS:\s*(\d+)/.exec(status)?.[1]) / 1024);
}

let written = 0;
for (const chunks of [1000, 10_000]) {
  // Each record fills a chunk.
  for (; written < chunks; written++) {
    await producer.send({ topic: TOPIC, value: "x".repeat(1024) });
  }
  await broker.whenLocalBytesBelow(3 * SEGMENT_BYTES);
  await broker.client.admin().backups.create();
  for (let start = 1; start <= STARTS; start++) {
    const startMs = Math.round(await broker.restart());
    for await (const { offset } of broker.client.consumer({ topics: TOPIC, from: "earliest" })) {
      console.log(
        `${chunks} chunks: start ${startMs} ms, ${residentMib()} MiB after reading offset ${offset}`,
      );
      break;
    }
  }
}
