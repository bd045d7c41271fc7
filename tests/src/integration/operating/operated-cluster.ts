// A simulated cluster and the terminal of its operator.

import type { ClusterProblem } from "@millrace/controller";
import { type ClientRuntime, type Logger, silentLogger } from "@millrace/runtime";
import type { Simulation } from "@millrace/simulation";
import { SimObjectStore } from "@millrace/simulation";
import { Millrace } from "millrace";
import { expect } from "vitest";
import { type Flags, Machine, type StartOptions } from "../../harnesses/sim/operator/machines.js";
import { Shell } from "../../harnesses/sim/operator/shell.js";

const SEVERITIES = ["error", "warning", "notice"];

const shell = await Shell.open();

/** Returns a cluster of `count` brokers, and two spare machines. */
export async function cluster(
  simulation: Simulation,
  count: number,
  flags: Flags = {},
  options: StartOptions = {},
) {
  const store = new SimObjectStore(simulation.node("bucket").runtime());
  const warnings: string[] = [];
  const logger: Logger = {
    ...silentLogger,
    warn: (_, text) => warnings.push(text),
    child: () => logger,
  };
  const runtime: ClientRuntime = { ...simulation.node("desk").runtime(), logger };
  const machines = Array.from(
    { length: count + 2 },
    (_, at) => new Machine(simulation, `b${at}`, store),
  );
  const urls = machines.slice(0, count).map(({ url }) => url);
  const client = new Millrace({ runtime, bootstrap: urls });
  const start = async (at: number, own = flags, more: StartOptions = {}) => {
    await machines[at]?.stop();
    await machines[at]?.start(own, urls, more);
  };
  const type = (command: string) => {
    const bootstrap = machines.flatMap(({ isServing, url }) => (isServing ? [url] : [])).join(",");
    return shell.run(command, { runtime, bootstrap });
  };
  const run = async (command: string) => {
    const { isSuccess, text } = await type(command);
    expect(isSuccess, `${command}: ${text}`).toBe(true);
    return text;
  };
  /** Resolves to the problems when they meet the condition. */
  const healthUntil = async (isMet: (problems: ClusterProblem[]) => boolean) => {
    const endMs = simulation.nowMs + 120_000;
    for (; ; await simulation.sleep(1_000)) {
      const { text } = await type("cluster health --brokers-only --json");
      const problems: ClusterProblem[] | undefined = text.startsWith("{")
        ? JSON.parse(text).problems
        : undefined;
      const ranks = problems?.map(({ severity }) => SEVERITIES.indexOf(severity));
      expect(ranks, text).toEqual(ranks?.toSorted((one, other) => one - other));
      if (problems !== undefined && isMet(problems)) {
        return problems;
      }
      expect(simulation.nowMs, text).toBeLessThan(endMs);
    }
  };
  for (let at = 0; at < count; at++) {
    await machines[at]?.start(flags, at === 0 ? urls.slice(0, 1) : urls, options);
  }
  await healthUntil((problems) => problems.every(({ severity }) => severity === "notice"));
  const fill = (topic: string, records = 20) =>
    client.producer().send(
      Array.from({ length: records }, (_, at) => ({
        topic,
        key: `${at}`,
        value: "x".repeat(5_000),
      })),
    );
  return {
    client,
    fill,
    healthUntil,
    machines,
    run,
    runtime,
    shell,
    simulation,
    start,
    type,
    warnings,
  };
}
