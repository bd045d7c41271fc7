// The windowed count with @millrace/streams: windowed-count.js ADDRESS NAME WINDOW_MS STATE_DIRECTORY [memory]

import { Streams, tumbling } from "@millrace/streams";
import { bytes, Millrace } from "millrace";

const [address = "", name = "", windowMs, directory = "", memory] = process.argv.slice(2);
const disk = memory === undefined ? await import("@millrace/streams/disk") : undefined;
const app = new Streams({
  client: new Millrace(address),
  name,
  store: disk?.diskStore({ directory }),
});
app
  .stream("events", { value: bytes() })
  .window(tumbling({ sizeMs: Number(windowMs), graceMs: 0 }))
  .count("counts")
  .final()
  .map(({ value }) => value.result)
  .to(name);
await app.run();
