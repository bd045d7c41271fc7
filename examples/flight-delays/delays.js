// Computes the delays of each airport and hour, and writes every change to the topic "delays".

import { Streams, tumbling } from "millrace/streams";
import { connect } from "./topics.js";

const HOUR_MS = 3_600_000;

const client = await connect(process.argv[2]);
const app = new Streams({ client, name: "flight-delays" });

app
  // The file's dates look like "2001/01/01 00:47", and are treated as UTC.
  .stream("flights", { timestamp: ({ value }) => Date.parse(`${value.date} UTC`) })
  .keyBy("by-origin", ({ value }) => value.origin)
  .window(tumbling({ sizeMs: HOUR_MS, graceMs: HOUR_MS }))
  .aggregate(
    "per-hour",
    () => ({ flights: 0, minutes: 0 }),
    (total, { value }) => ({ flights: total.flights + 1, minutes: total.minutes + value.delay }),
  )
  .updates()
  .map(({ key, value }) => ({ airport: key, hour: value.start, ...value.result }))
  .to("delays", { key: ({ value }) => `${value.airport} ${value.hour}` });

const stop = new AbortController();
process.once("SIGINT", () => stop.abort());
process.once("SIGTERM", () => stop.abort());
await app.run({ signal: stop.signal });
await client.close();
