// npm run verify -- s3 bench/dist/tiering/outage.js
//
// Takes the S3 server away for ten minutes, while a producer writes and a reader waits for offset 0.

import { ok, strictEqual } from "node:assert";
import { setTimeout as sleep } from "node:timers/promises";
import { openStoreLink } from "@millrace/tests/store-link";
import { MeasuredBroker, MIB, s3Endpoint, TOPIC } from "./broker.js";

const OUTAGE_MS = 600_000;

await using link = await openStoreLink(s3Endpoint(), "outage");
await using broker = await MeasuredBroker.start({ "remote.storage.url": link.url }, MIB);
const producer = broker.client.producer();
const send = () => producer.send({ topic: TOPIC, value: "x".repeat(10_000) });
for (let count = 0; count < 1000; count++) {
  await send();
}
await broker.whenLocalBytesBelow(3 * MIB);

link.setAway(true);
const records = broker.client.consumer({ topics: TOPIC, from: "earliest" })[Symbol.asyncIterator]();
const first = records.next();
let [lastOffset, slowestMs] = [0, 0];
for (const endMs = performance.now() + OUTAGE_MS; performance.now() < endMs; await sleep(100)) {
  const startMs = performance.now();
  lastOffset = (await send()).offset;
  slowestMs = Math.max(slowestMs, performance.now() - startMs);
}
const health = await (await fetch(`http://127.0.0.1:${broker.process.port}/health`)).text();
ok(health.includes("the upload of tiered records"), health);
console.log(`no producer error; slowest send ${Math.round(slowestMs)} ms; health: ${health}`);

link.setAway(false);
strictEqual((await first).value?.offset, 0);
for (let offset = 1; offset <= lastOffset; offset++) {
  strictEqual((await records.next()).value?.offset, offset);
}
await records.return?.();
await broker.whenLocalBytesBelow(3 * MIB);
console.log(`the reader got offsets 0 to ${lastOffset}, and the backlog has left the disk`);
