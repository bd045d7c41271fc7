// `npm run verify -- kafka`: sends the same scenarios to Apache Kafka and to Millrace, and compares.

import { readFileSync, writeFileSync } from "node:fs";
import { parseArgs } from "node:util";
import { KAFKA_VERSION, startKafka } from "./apache-kafka.js";
import { compare } from "./compare.js";
import { documentationFile, withDifferences } from "./documentation.js";
import { sharedConfig, transcribeMillrace } from "./millrace.js";
import { scenarios } from "./scenarios/index.js";
import { readRecording, recordingFile, transcribe, writeRecording } from "./transcript.js";

const usage = `usage: npm run verify -- kafka [--record | --recorded | --docs]
  --record    also stores Kafka's responses, for the test that runs without Java
  --recorded  compares with the stored responses, and starts no Kafka
  --docs      only writes the allowed differences into docs/reference/kafka.md`;

async function askKafka(): Promise<string> {
  const kafka = await startKafka(sharedConfig);
  return writeRecording(await transcribe(kafka, scenarios).finally(() => kafka.stop()));
}

async function main(): Promise<number> {
  const flag = { type: "boolean", default: false } as const;
  const { values } = parseArgs({
    options: { record: flag, recorded: flag, docs: flag, help: flag },
  });
  if (values.help) {
    console.log(usage);
    return 0;
  }
  if (values.docs) {
    writeFileSync(documentationFile, withDifferences(readFileSync(documentationFile, "utf8")));
    return 0;
  }
  const recording = values.recorded ? readFileSync(recordingFile, "utf8") : await askKafka();
  if (values.record) {
    writeFileSync(recordingFile, recording);
  }
  const { problems, summary } = compare(readRecording(recording), await transcribeMillrace());
  console.log([...problems, `Apache Kafka ${KAFKA_VERSION}: ${summary}`].join("\n"));
  console.log(`${problems.length} problems`);
  return problems.length === 0 ? 0 : 1;
}

process.exitCode = await main().catch((error: Error) => {
  console.error(error.message);
  return 1;
});
