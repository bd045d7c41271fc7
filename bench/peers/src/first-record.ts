// npm run bench:peers -- --first-record
//
// What a test with a broker costs: from `vitest run` until kafkajs has consumed its first record, and until the tests are over, with
// Millrace in the test's own process and with Apache Kafka from its jars.

import { join } from "node:path";
import { spread } from "@millrace/tests/statistics";
import { fetchKafka } from "./fetch.js";
import { checkout, here } from "./places.js";
import { runProcess } from "./run-process.js";
import { writeFigures } from "./write-figures.js";

const say = (line: string): void => void process.stderr.write(`${line}\n`);

const ROUNDS = 5;
const TIMEOUT_SECONDS = 180;

async function runOnce(broker: string): Promise<{ consumed: number; over: number }> {
  const vitest = join(checkout, "node_modules", "vitest", "vitest.mjs");
  const startedAt = Date.now();
  process.env["BROKER"] = broker;
  const { output } = await runProcess(
    [process.execPath, vitest, "run", "--root", join(here, "first-record")],
    TIMEOUT_SECONDS,
  );
  const [, at] = /consumed at (\d+)/.exec(output) ?? [];
  return { consumed: Number(at) - startedAt, over: Date.now() - startedAt };
}

/** A table with medians and extremes. */
async function measureFirstRecord(): Promise<string> {
  const seconds = (values: readonly number[]): string => {
    const { max, median, min } = spread(values) ?? { min: 0, median: 0, max: 0 };
    const [low, middle, high] = [min, median, max].map((ms) => (ms / 1000).toFixed(2));
    return `${middle} s (${low} to ${high})`;
  };
  const titles = { millrace: "`createTestBroker()`", kafka: "Apache Kafka from its jars" };
  const brokers = Object.entries(titles).map(([name, title]) => ({
    name,
    title,
    runs: [] as Awaited<ReturnType<typeof runOnce>>[],
  }));
  for (let round = 0; round < ROUNDS; round++) {
    for (const { name, runs } of brokers) {
      const run = await runOnce(name);
      say(`${name}: first record after ${run.consumed} ms, over after ${run.over} ms`);
      runs.push(run);
    }
  }
  const lines = brokers.map(({ runs, title }) => {
    const consumed = seconds(runs.map((run) => run.consumed));
    return `| ${title} | ${consumed} | ${seconds(runs.map((run) => run.over))} |`;
  });
  const head = "| from `vitest run` | until kafkajs has consumed a record | until vitest is done |";
  return [head, "| --- | ---: | ---: |", ...lines].join("\n");
}

fetchKafka(say);
writeFigures("--first-record", await measureFirstRecord());
