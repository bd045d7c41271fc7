// `npm run verify -- kafka-streams-load`: Kafka Streams and Millrace read the same topics of one
// broker, through bursts, backlogs and restarts. Their results must be equal.

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import { Millrace } from "millrace";
import { BrokerProcess } from "../../support/process/broker-process.js";
import { KAFKA_VERSION } from "../kafka-oracle/apache-kafka.js";
import { caseOf } from "./cases.js";
import { KafkaStreams, MillraceStreams } from "./contenders.js";
import { type Results, runCase } from "./run-case.js";

const usage = `usage: npm run verify -- kafka-streams-load [--seeds N] [--from SEED] [--also CHECKOUT] [--live]
  --seeds  the number of cases (default 7, one for each operator)
  --from   the first seed (default 1)
  --also   runs the streams of another built checkout too; its differences fail nothing
  --live   puts a second Kafka Streams through the bursts and restarts; the same holds`;

/** Describes the results that differ; undefined if none does. */
function differenceOf(expected: Results, actual: Results): string | undefined {
  const labels = [...new Set([...expected.keys(), ...actual.keys()])];
  const wrong = labels.filter((label) => expected.get(label) !== actual.get(label));
  const examples = wrong
    .slice(0, 3)
    .map(
      (label) => `${label} is ${actual.get(label)}, and ${expected.get(label)} in the reference`,
    );
  return wrong.length === 0 ? undefined : `${wrong.length} differ: ${examples.join("; ")}`;
}

async function main(): Promise<number> {
  const text = { type: "string" } as const;
  const { values } = parseArgs({
    options: {
      help: { type: "boolean" },
      seeds: text,
      from: text,
      also: text,
      live: { type: "boolean" },
    },
  });
  const [seeds, from] = [Number(values.seeds ?? 7), Number(values.from ?? 1)];
  if (values.help || ![seeds, from].every((each) => Number.isSafeInteger(each) && each > 0)) {
    console.log(usage);
    return values.help ? 0 : 2;
  }
  const directory = mkdtempSync(join(tmpdir(), "streams-load-"));
  process.once("exit", () => rmSync(directory, { recursive: true, force: true, maxRetries: 3 }));
  for (const signal of ["SIGINT", "SIGTERM"]) {
    process.once(signal, () => process.exit(1));
  }
  const broker = await BrokerProcess.start({
    dataDirectory: join(directory, "broker"),
    arguments: ["--set", "group.initial.rebalance.delay.ms=0"],
  });
  const reference = new KafkaStreams(broker.port, join(directory, "reference"));
  const live = values.live ? [new KafkaStreams(broker.port, join(directory, "live"))] : [];
  const own = fileURLToPath(new URL("../../../..", import.meta.url));
  const checkouts = [own, ...(values.also === undefined ? [] : [resolve(values.also)])];
  const builds = checkouts.map((each) => new MillraceStreams(each, broker.url));
  const contenders = [reference, ...builds, ...live];
  const client = new Millrace(broker.url);
  let failed = 0;
  for (let seed = from; seed < from + seeds; seed++) {
    const each = caseOf(seed);
    const [expected = new Map(), ...others] = await runCase(client, contenders, each);
    console.log(`${JSON.stringify(each)}: ${expected.size} results`);
    for (const [index, results] of others.entries()) {
      const difference = expected.size === 0 ? "no results" : differenceOf(expected, results);
      console.log(`  ${contenders[index + 1]?.title}: ${difference ?? "equal"}`);
      failed += index === 0 && difference !== undefined ? 1 : 0;
    }
  }
  console.log(`Kafka Streams ${KAFKA_VERSION}: ${seeds} cases under load, ${failed} differ`);
  for (const kafka of [reference, ...live]) {
    kafka.close();
  }
  await client.close();
  await broker.stop();
  return failed === 0 ? 0 : 1;
}

process.exitCode = await main();
