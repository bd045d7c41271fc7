// npm run verify -- outbox
//
// Judges millrace/postgres on a real PostgreSQL: by kills around its commits, and by drawn services amid faults.

import { commandOptions } from "../../support/command/options.js";
import { playKills } from "./kills.js";
import { playService } from "./service/scene.js";

const about =
  "Kills relays and handlers around their commits, and runs drawn services amid faults. It needs PostgreSQL and PgBouncer.";
const { deeds, only, patience, rounds, seed, services } = commandOptions("outbox", about, {
  only: { kind: "text", of: ["kills", "services"], help: "one of the two parts" },
  rounds: { kind: "count", default: 6, help: "the kills of each process" },
  services: { kind: "count", default: 2, help: "the number of services" },
  deeds: { kind: "count", default: 40, help: "the orders, calls and faults of each service" },
  patience: { kind: "count", default: 180, help: "the seconds in which its last orders must end" },
  seed: { kind: "seed", help: "draws the first service; the timing of processes is not repeated" },
});

if (only !== "services") {
  await playKills(rounds);
}
for (let number = 0; only !== "kills" && number < services; number++) {
  const { problems, summary } = await playService({ seed: seed + number, deeds, patience });
  console.log(`seed ${seed + number}: ${summary}`);
  for (const [kind, example] of problems) {
    console.log(`  ${kind}: ${example}`);
    process.exitCode = 1;
  }
}
