// Keys as logs, beside PostgreSQL and NATS JetStream. All three servers sync before they acknowledge.
//
//   npm run bench:peers -- --keys [--only appends,reads,sends,live] [--rounds 3] [--seconds 5]
//                                 [--millions 10] [--readers 10000] [--alone]
//
// `--alone` leaves out the peers. PostgreSQL must be installed.

import { parseArgs } from "node:util";
import { compareAppends } from "./keys/appends.js";
import { compareLiveReaders } from "./keys/live-readers.js";
import { compareReads } from "./keys/reads.js";
import { compareSends } from "./keys/sends.js";

const comparisons = {
  appends: compareAppends,
  reads: compareReads,
  sends: compareSends,
  live: compareLiveReaders,
};

const { values } = parseArgs({
  options: {
    keys: { type: "boolean" },
    only: { type: "string", default: Object.keys(comparisons).join() },
    rounds: { type: "string", default: "3" },
    seconds: { type: "string", default: "5" },
    millions: { type: "string", default: "10" },
    readers: { type: "string", default: "10000" },
    alone: { type: "boolean", default: false },
  },
});

for (const [name, compare] of Object.entries(comparisons)) {
  if (values.only.split(",").includes(name)) {
    console.log(`\n${name}`);
    await compare({
      rounds: Number(values.rounds),
      seconds: Number(values.seconds),
      millions: Number(values.millions),
      readers: Number(values.readers),
      hasPeers: !values.alone,
    });
  }
}
