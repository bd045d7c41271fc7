import { Simulation } from "@millrace/simulation";
import { expect, it } from "vitest";
import { MoveBandwidth } from "./move-bandwidth.js";

it("gives no turn while it is paused, and gives the waiting one afterwards", () => {
  const simulation = new Simulation({ seed: 1 });
  return simulation.run(async () => {
    const { clock } = simulation.node("broker").runtime();
    const bandwidth = new MoveBandwidth(clock, () => 1e9);
    let turns = 0;
    bandwidth.isPaused = true;
    expect(bandwidth.takeTurn(() => turns++)).toBe(false);
    await clock.sleep(1_000);
    expect(turns).toBe(0);
    bandwidth.isPaused = false;
    await clock.sleep(1_000);
    expect(turns).toBe(1);
  });
});
