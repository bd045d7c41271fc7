// Runs all scenarios against one broker, and reads and writes what it responded.

import { type ApiName, apis } from "@millrace/kafka-protocol";
import type { Json } from "./normalize.js";
import { type Scenario, type Server, Session } from "./session.js";

export interface Entry {
  readonly scenario: string;
  /** The version for which the scenario ran. */
  readonly run: number;
  readonly step: string;
  readonly api: ApiName;
  readonly version: number;
  readonly response: Json;
}

/** Runs that wait for the broker at the same time. */
const PARALLEL_RUNS = 8;

/** Returns every version that at least one of the scenario's APIs has. */
function levelsOf(scenario: Scenario): number[] {
  const ranges = scenario.apis.map((api) => apis[api].versions);
  const min = Math.min(...ranges.map((range) => range.min));
  const max = Math.max(...ranges.map((range) => range.max));
  return ranges.length === 0 ? [0] : Array.from({ length: max - min + 1 }, (_, at) => min + at);
}

/** Runs the scenarios, restarts the broker once, and runs their second halves. */
export async function transcribe(server: Server, scenarios: readonly Scenario[]): Promise<Entry[]> {
  const runs = scenarios.flatMap((scenario, index) =>
    levelsOf(scenario).map((level) => {
      // Prefixes have one length, because some responses hold names behind their lengths.
      const prefix = `s${`${index}`.padStart(2, "0")}v${`${level}`.padStart(2, "0")}-`;
      const session = new Session(server, { apis: scenario.apis, level, prefix });
      return { scenario, level, session };
    }),
  );
  const runAll = async (half: "run" | "afterRestart"): Promise<void> => {
    const queue = runs.values();
    const failures: string[] = [];
    const work = async (): Promise<void> => {
      for (const { level, scenario, session } of queue) {
        await scenario[half]?.(session).catch((error: Error) => {
          failures.push(`"${scenario.name}" in version ${level}: ${error.message}`);
        });
        session.disconnect();
      }
    };
    await Promise.all(Array.from({ length: PARALLEL_RUNS }, work));
    if (failures.length > 0) {
      throw new Error(`scenarios could not be completed:\n${failures.join("\n")}`);
    }
  };
  await runAll("run");
  await server.restart();
  await runAll("afterRestart");
  return runs.flatMap(({ level, scenario, session }) =>
    session.observations.map((observation) => ({
      ...observation,
      scenario: scenario.name,
      run: level,
    })),
  );
}

/** The entries of a recording lack the version: it follows from the scenario. */
export type Recorded = Omit<Entry, "version">;

type Line = [scenario: string, step: string, api: ApiName, runs: number[], response: Json];

/** Returns JSON lines. The runs in which a step had the same response share one line. */
export function writeRecording(entries: readonly Entry[]): string {
  const lines = new Map<string, Line>();
  for (const { api, response, run, scenario, step } of entries) {
    const key = JSON.stringify([scenario, step, response]);
    const line = lines.get(key) ?? [scenario, step, api, [], response];
    line[3].push(run);
    lines.set(key, line);
  }
  return [...lines.values()].map((line) => `${JSON.stringify(line)}\n`).join("");
}

export const readRecording = (text: string): Recorded[] =>
  text
    .trim()
    .split("\n")
    .map((line) => JSON.parse(line) as Line)
    .flatMap(([scenario, step, api, runs, response]) =>
      runs.map((run) => ({ scenario, run, step, api, response })),
    );

/** Apache Kafka's responses, as `npm run verify -- kafka --record` wrote them. */
export const recordingFile = new URL(
  "../../../src/harnesses/kafka-oracle/testdata/kafka.jsonl",
  import.meta.url,
);
