// `npm run verify -- kafka-streams`: runs the same cases through Kafka Streams and Millrace, and compares.

import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import { fetchJars, KAFKA_VERSION } from "../kafka-oracle/apache-kafka.js";
import { type Case, casesOf } from "./cases.js";
import { differenceIn, kafkaInputOf } from "./compare.js";
import { RECORDED_ROUNDS, writeRecording } from "./recording.js";

const usage = `usage: npm run verify -- kafka-streams [--record | --rounds N --from SEED]
  --record  also stores the results of Kafka Streams, for the test that runs without Java
  --rounds  the number of cases of each shape (default ${RECORDED_ROUNDS})
  --from    the first seed (default 1)`;

const driver = fileURLToPath(
  new URL("../../../src/harnesses/streams-oracle/Oracle.java", import.meta.url),
);

function askKafkaStreams(cases: readonly Case[]): string[] {
  const classPath = fetchJars("streams-oracle", "kafka-streams-test-utils");
  const directory = mkdtempSync(join(tmpdir(), "streams-oracle-"));
  try {
    const input = cases.map(kafkaInputOf).join("\n");
    const options = { input, encoding: "utf8", maxBuffer: 2 ** 30, stdio: "pipe" } as const;
    const parameters = ["-Xmx512M", "-XX:+UseSerialGC", "-cp", classPath, driver, directory];
    return execFileSync("java", parameters, options).trimEnd().split("\n");
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

function main(): number {
  const [flag, number] = [{ type: "boolean" }, { type: "string" }] as const;
  const { values } = parseArgs({
    options: { record: flag, help: flag, rounds: number, from: number },
  });
  const [rounds, from] = [Number(values.rounds ?? RECORDED_ROUNDS), Number(values.from ?? 1)];
  const isValid = [rounds, from].every((each) => Number.isSafeInteger(each) && each > 0);
  if (values.help || !isValid || (values.record && (values.rounds ?? values.from) !== undefined)) {
    console.log(usage);
    return values.help ? 0 : 2;
  }
  const cases = casesOf(rounds, from);
  const results = askKafkaStreams(cases);
  if (values.record) {
    writeRecording(results);
  }
  const problems = cases.flatMap((each, index) => differenceIn(each, results[index] ?? "") ?? []);
  const summary = `Kafka Streams ${KAFKA_VERSION}: ${cases.length} cases, ${problems.length} differ`;
  console.log([...problems, summary].join("\n"));
  return problems.length === 0 ? 0 : 1;
}

process.exitCode = main();
