// The suite `liveness` watches a fault for half a minute. Here one stays until sessions, locks and
// transactions have timed out many times, and until the balancer has given the broker up.

import { Simulation } from "@millrace/simulation";
import { expect, it } from "vitest";
import { loadModules } from "../everything/load-modules.js";
import { Cluster } from "./cluster.js";
import { machineFaults } from "./faults.js";
import { checkBlame, checkProgress } from "./judge.js";
import { Progress } from "./progress.js";
import { Users } from "./users.js";

const MINUTES = 17;

await loadModules();

it.each([
  ["hanging disk", 3],
  ["one-way cut from all brokers", 3],
  ["closed port", 4],
])(
  "every user goes on beside a controller's %s, with %i brokers",
  { timeout: 900_000 },
  async (name, brokers) => {
    const simulation = new Simulation({ seed: 1, maxVirtualMs: 3_600_000 });
    const cluster = new Cluster({ simulation, brokers, planted: {}, log: undefined });
    const progress = new Progress(() => simulation.nowMs);
    const users = new Users(cluster, progress, undefined);
    await simulation.run(async () => {
      await cluster.start();
      await users.start();
      await cluster.untilHealthy();
      await simulation.sleep(10_000);
      const victim = await cluster.controller();
      const peer = cluster.members.find((member) => member !== victim);
      progress.begin();
      const { inflict } = machineFaults.find((fault) => fault.name === name);
      const endFault = inflict({ cluster, peer, victim });
      for (let minute = 0; minute < MINUTES; minute++) {
        await simulation.sleep(60_000);
        checkProgress(progress);
        await checkBlame(cluster, [victim]);
      }
      endFault();
      await cluster.untilHealthy();
      users.stop();
      await simulation.sleep(10_000);
      expect(users.failure).toBeUndefined();
      expect([...users.acknowledged].filter((value) => !users.handled.has(value))).toEqual([]);
    });
  },
);
