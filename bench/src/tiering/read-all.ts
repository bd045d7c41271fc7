// node read-all.js URL TOPIC COUNT
//
// Reads a topic from offset 0 with the SDK, checks the offsets, and prints the seconds that it took.

import { strictEqual } from "node:assert";
import { Millrace } from "millrace";

const [url = "", topic = "", count] = process.argv.slice(2);
const client = new Millrace(url);
const startMs = performance.now();
let next = 0;
for await (const { offset } of client.consumer({ topics: topic, from: "earliest" })) {
  strictEqual(offset, next);
  if (++next === Number(count)) {
    break;
  }
}
console.log((performance.now() - startMs) / 1000);
await client.close();
