// Whose time a broker awaits after its start.

import { Simulation } from "@millrace/simulation";
import { expect, it } from "vitest";
import { ClusterClock } from "./cluster-clock.js";
import { LinkWatch } from "./link-watch.js";

it.each([
  ["has crashed", false],
  ["was stopped in order", true],
])(
  "a broker does not trust its clock while the other, which %s, has not returned",
  (_, isShuttingDown) => {
    const { clock: machine, logger } = new Simulation({ seed: 1 }).node("broker").runtime();
    const clock = new ClusterClock(machine);

    const other = {
      nodeId: 2,
      brokerEpoch: 5,
      isFenced: true,
      isShuttingDown,
    };
    const controller = { nodeId: 1, image: { brokers: new Map([[2, other]]) } };
    new LinkWatch({ clock, controller, logger, faultTimeoutMs: 10_000 }).reviewClocks();
    expect([clock.deletionMs(), clock.isUnchecked]).toEqual([0, true]);

    clock.heard(2, machine.nowMs());
    expect(clock.deletionMs()).toBeGreaterThan(0);
    expect(clock.isUnchecked).toBe(false);
  },
);
