// A consumer of the scripted cluster in virtual time: what rests, polls or looks again does so at
// once for the test.

import { type LogFields, type Logger, silentLogger } from "@millrace/runtime";
import { Simulation } from "@millrace/simulation";
import type { Gap } from "../consumer-events.js";
import { create, type Options } from "./scripted-cluster.js";

interface LogLine {
  readonly level: string;
  readonly fields: LogFields;
  readonly message: string;
}

type Scene = ReturnType<typeof create> & {
  /** What the consumer told. */
  readonly gaps: readonly Gap[];
  /** What it wrote to its log. */
  readonly lines: readonly LogLine[];
  /** Virtual time. */
  sleep(ms: number): Promise<void>;
};

export function inTime(options: Options, body: (scene: Scene) => Promise<void>): Promise<void> {
  const simulation = new Simulation({ seed: 1, maxVirtualMs: 3_600_000 });
  const lines: LogLine[] = [];
  return simulation.run(async () => {
    const runtime = simulation.node("client").runtime({ logger: loggerInto(lines) });
    const scene = create(options, runtime);
    const gaps: Gap[] = [];
    scene.consumer.on("gap", (gap) => gaps.push(gap));
    await body({ ...scene, gaps, lines, sleep: (ms) => simulation.sleep(ms) });
    await scene.consumer.close();
  });
}

function loggerInto(lines: LogLine[]): Logger {
  const write =
    (level: string) =>
    (fields: LogFields, message: string): void =>
      void lines.push({ level, fields, message });
  return { ...silentLogger, debug: write("debug"), warn: write("warn"), error: write("error") };
}
