import { Simulation } from "@millrace/simulation";
import { expect, it } from "vitest";
import { askIndex } from "./key-waits.js";

it("look-ups stop waiting for an index whose build takes long, and its finished part still answers", () => {
  const simulation = new Simulation({ seed: 1 });
  return simulation.run(async () => {
    const partition = {
      reads: {},
      names: { index: { coveredTo: () => 0 } },
      log: { logEndOffset: 10 },
    };
    const log = { partition, runtime: simulation.node("broker").runtime() };
    const ask = (durationMs) =>
      askIndex(log, { from: 0, timeoutMs: 4_000 }, () => simulation.sleep(durationMs)).then(
        () => "found",
        ({ code }) => code,
      );
    expect([await ask(200), await ask(2_000), await ask(200), await ask(5)]).toEqual([
      "found",
      "KEY_PENDING",
      "KEY_PENDING",
      "found",
    ]);
    await simulation.sleep(2_000);
    expect(await ask(200)).toBe("found");
  });
});
