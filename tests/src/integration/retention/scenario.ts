// A simulated cluster with frequent passes of retention, a command line, and a calendar.

import { loadMirrors } from "@millrace/broker";
import { passDays } from "../../harnesses/sim/holds/calendar.js";
import { Shell } from "../../harnesses/sim/operator/shell.js";
import { simulated } from "../sdk/sdk-world.js";
import { stateOf } from "../tiering/fixtures.js";

await loadMirrors();
export const shell = await Shell.open();

export const quick = {
  "log.retention.check.interval.ms": "1000",
  "log.cleaner.backoff.ms": "1000",
};

type Simulated = Parameters<typeof simulated>;

function sceneOf(scene: Parameters<Simulated[0]>[0]) {
  const { prod, simulation } = scene.world;
  const target = { runtime: simulation.node("desk").runtime(), bootstrap: prod.address };
  return {
    ...scene,
    prod,
    admin: prod.admin,
    days: (count: number) => passDays(simulation, prod, count, ["app-0", "bucket", "desk"]),
    cli: (command: string) => shell.run(command, target),
    /** Runs a command, and resolves to its standard error. */
    notes: (command: string) => shell.run(command, target).then(() => shell.stderr),
    startOf: async (topic = "orders") => (await stateOf(scene.world, topic)).logStartOffset,
  };
}

export type Scene = ReturnType<typeof sceneOf>;

export const scenario = (
  body: (scene: Scene) => Promise<void>,
  { broker = {}, ...options }: Simulated[1] = {},
): Promise<void> =>
  simulated((scene) => body(sceneOf(scene)), { ...options, broker: { ...quick, ...broker } });
