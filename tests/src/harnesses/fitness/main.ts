// npm run verify -- fitness
//
// Checks the verdict on disks with three real brokers. A full volume must stop no user, and a busy
// machine must move no leader. Every case has a new cluster.

import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { commandOptions } from "../../support/command/options.js";
import type { Site } from "../pauses/clusters.js";
import { runIsolated } from "../rig/namespaces.js";
import { MachineNetwork } from "../rig/network.js";
import { Progress } from "../sim/liveness/progress.js";
import { fillAll, fillOne } from "./full-volumes.js";
import { saturate } from "./saturation.js";

/** Each case returns its result in words, or throws. */
const cases: Readonly<Record<string, (site: Site) => Promise<string>>> = {
  "full-controller": (site) => fillOne(site, "controller"),
  "full-other": (site) => fillOne(site, "other"),
  "all-full": fillAll,
  saturation: (site): Promise<string> => saturate(site, values.minutes),
};

const about = "Fills the volumes of real brokers, and saturates a cluster beside a busy loop.";
const values = commandOptions("fitness", about, {
  only: { kind: "list", of: Object.keys(cases), help: "some cases alone" },
  minutes: { kind: "amount", default: 10, help: "how long the saturation lasts" },
});

async function main(root: string): Promise<number> {
  const { places } = await MachineNetwork.create(3);
  let exitCode = 0;
  for (const name of values.only ?? Object.keys(cases)) {
    const directory = join(root, name);
    mkdirSync(directory);
    try {
      const progress = new Progress(() => performance.now());
      console.log(`${name}: ${await cases[name]?.({ directory, places, progress })}`);
    } catch (error) {
      console.log(`${name} FAILED: ${String(error)}`);
      exitCode = 1;
    }
  }
  return exitCode;
}

await runIsolated("fitness", main);
