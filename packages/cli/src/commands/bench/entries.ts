// The catalogue's entries for `millrace bench`.

import type { CatalogueEntry } from "../../catalogue-entry.js";

export const benchEntries: readonly CatalogueEntry[] = [
  {
    path: ["bench", "produce"],
    summary: "produce as fast as the broker takes it, beside what its disk can do",
    load: async () => (await import("./bench-produce.js")).benchProduceCommand,
  },
  {
    path: ["bench", "consume"],
    summary: "read a topic from its beginning at full speed",
    load: async () => (await import("./bench-consume.js")).benchConsumeCommand,
  },
  {
    path: ["bench", "latency"],
    summary: "measure produce-to-consume latency at a steady rate, open loop",
    load: async () => (await import("./bench-latency.js")).benchLatencyCommand,
  },
];
