import { createSimRuntime } from "@millrace/runtime/sim";
import { expect, it, onTestFinished, vi } from "vitest";
import { CoordinatorLink } from "./coordinator-link.js";
import { withGroupLock } from "./group-lock.js";

it.each([
  ["is answered", () => undefined, 0],
  ["fails", () => Promise.reject(new Error("the connection broke")), 1],
  ["is late", (simulation) => simulation.sleep(7_000), 1],
])("reports a lapse as needed if a heartbeat %s", async (_, respond, lapses) => {
  const { node, simulation } = createSimRuntime();
  const request = vi.spyOn(CoordinatorLink.prototype, "request").mockResolvedValue({});
  onTestFinished(() => request.mockRestore());
  request.mockResolvedValueOnce({}).mockImplementationOnce(async () => await respond(simulation));
  const client = { runtime: node.runtime(), retry: (attempt) => attempt() };
  const onLapsed = vi.fn();
  await simulation.run(() =>
    withGroupLock(client, { groupId: "g", onLapsed }, () => simulation.sleep(20_000)),
  );
  expect(onLapsed).toHaveBeenCalledTimes(lapses);
});
