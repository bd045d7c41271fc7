// node bench/dist/compare.js [--against CHECKOUT] [--only WORKLOADS] [--help]
//
// Runs workloads in turns with another built checkout. Prints the median and the range of each
// figure, and of the turns' ratios. Linux only.

import { programOptions, refuse } from "@millrace/tests/options";
import { delayed } from "./compare/delayed.js";
import { handlers } from "./compare/handlers.js";
import { rounds } from "./compare/rounds.js";
import { sendWorkloads } from "./compare/sends.js";
import { appends, commits, transactions } from "./compare/transactions.js";
import type { Settings, Workload } from "./compare/workload.js";
import { builtCheckout } from "./rounds/options.js";

const workloads: Readonly<Record<string, Workload>> = {
  ...sendWorkloads,
  handlers,
  transactions,
  appends,
  commits,
  delayed,
  "round-single": rounds("single"),
  "round-spread": rounds("spread"),
  "round-full": rounds("full"),
};
const names = Object.keys(workloads);

const about = "Runs workloads in turns with another checkout. bench/README.md describes them.";
const values = programOptions("node bench/dist/compare.js", about, {
  against: { kind: "text", help: "another built checkout; without it, this one runs alone" },
  only: { kind: "list", of: names, help: "some workloads alone" },
  turns: { kind: "count", help: "the turns of each side; each workload has its own default" },
  compression: {
    kind: "text",
    of: ["none", "gzip", "snappy", "lz4", "zstd"],
    default: "none",
    help: "the codec of awaited and batched",
  },
  ids: { kind: "flag", help: "gives ids to the records of awaited and batched" },
  records: { kind: "count", default: 300_000, help: "the backlog of handlers" },
  callers: {
    kind: "list",
    default: "1,64",
    help: "the concurrency of transactions, appends and commits",
  },
  seconds: {
    kind: "amount",
    default: 3,
    help: "the length of a turn of transactions, appends and commits",
  },
});
const settings: Settings = {
  ...values,
  against: values.against === undefined ? undefined : builtCheckout("--against", values.against),
  callers: values.callers.map((text) =>
    /^[1-9]\d*$/.test(text)
      ? Number(text)
      : refuse(`--callers takes whole numbers above 0, not "${text}"`),
  ),
};
for (const name of values.only ?? names) {
  await workloads[name]?.(name, settings);
}
