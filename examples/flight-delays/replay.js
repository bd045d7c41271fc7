// Sends the flights in the order of their dates: node replay.js [URL] [FLIGHTS_PER_SECOND]

import { readFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { connect } from "./topics.js";

const perTick = Math.ceil(Number(process.argv[3] ?? 200) / 10);
const file = new URL("../data/flights-20k.json", import.meta.resolve("vega-datasets"));
const flights = JSON.parse(readFileSync(file, "utf8"));

const client = await connect(process.argv[2]);
const producer = client.producer({ partitioner: "roundRobin" });
for (let sent = 0; sent < flights.length; sent += perTick) {
  const part = flights.slice(sent, sent + perTick);
  await producer.send(part.map((flight) => ({ topic: "flights", value: JSON.stringify(flight) })));
  await sleep(100);
}
console.log(`sent ${flights.length} flights`);
await client.close();
