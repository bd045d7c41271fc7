// The start of a program and the command line, beside kafkajs and short scripts.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { checkout } from "../places.js";
import { avroOrder } from "./records.js";
import { callers, type Rig, type Row, range, type Step } from "./rig.js";

const CLI = join(checkout, "packages/cli/dist/main.cjs");

async function node(words: readonly string[], input = ""): Promise<void> {
  const child = spawn(process.execPath, words, { cwd: checkout });
  let errors = "";
  child.stderr.on("data", (text) => (errors += text));
  child.stdout.resume();
  child.stdin.end(input);
  assert.equal((await once(child, "close"))[0], 0, errors);
}

const script = (source: string): string[] => ["--input-type=module", "--eval", source];

export function commandRows(rig: Rig): Row[] {
  const cli = (...words: string[]): string[] => [CLI, ...words, "-b", rig.url];
  const sdk = (source: string): string[] =>
    script(
      `import { Millrace } from "millrace"; const client = new Millrace("${rig.url}"); ${source}; await client.close();`,
    );
  const starts =
    (words: (topic: string) => string[]): Step =>
    async (count) => {
      const topic = await rig.topic();
      return () => callers(count, 1, () => node(words(topic)));
    };
  const kafkajs = (topic: string): string[] =>
    script(`import { Kafka } from "kafkajs";
      const producer = new Kafka({ brokers: ["${new URL(rig.url).host}"], logLevel: 0 }).producer();
      await producer.connect(); await producer.send({ topic: "${topic}", messages: [{ value: "a" }] }); await producer.disconnect();`);
  const importOf = (name: string): Step => starts(() => script(`import "${name}"`));
  const lines = (count: number): string =>
    range(count)
      .map((index) => `${JSON.stringify(rig.order(index))}\n`)
      .join("");
  const withAvro = async (): Promise<string> => {
    const [topic, file] = [await rig.topic(), join(rig.directory, "order.avsc")];
    writeFileSync(file, JSON.stringify(avroOrder));
    await node(cli("schemas", "register", `${topic}-value`, file));
    return topic;
  };
  const produces =
    (words: (topic: string) => string[], newTopic = () => rig.topic()): Step =>
    async (count) => {
      const [topic, input] = [await newTopic(), lines(count)];
      return () => node(words(topic), input);
    };
  const consumes =
    (words: (topic: string, count: number) => string[], newTopic = () => rig.topic()): Step =>
    async (count) => {
      const topic = await newTopic();
      await node(cli("produce", topic), lines(count));
      return () => node(words(topic, count));
    };
  const sendLines = produces((topic) =>
    sdk(`import { createInterface } from "node:readline"; const producer = client.producer();
      for await (const value of createInterface(process.stdin)) void producer.send({ topic: "${topic}", value })`),
  );
  const printLines = consumes((topic) =>
    sdk(`let text = "";
      for await (const record of client.consumer({ topics: "${topic}", from: "earliest" }).records({ until: "end" })) {
        text += record.text() + "\\n";
        if (text.length > 65536) process.stdout.write(text), text = "";
      }`),
  );
  const consume =
    (...more: string[]) =>
    (topic: string, count: number) =>
      cli("consume", topic, "--from", "earliest", "--max", String(count), ...more);
  const empty = ["an empty Node process", starts(() => script(""))] as const;
  const rows: [string, number, Step, Row["baseline"]][] = [
    ["start: import of the SDK", 5, importOf("millrace"), ["kafkajs", importOf("kafkajs")]],
    [
      "start: a first record",
      5,
      starts((topic) => sdk(`await client.producer().send({ topic: "${topic}", value: "a" })`)),
      ["kafkajs", starts(kafkajs)],
    ],
    [
      "start: a test broker",
      3,
      starts(() =>
        script(
          `import { createTestBroker } from "@millrace/testing"; await (await createTestBroker()).close()`,
        ),
      ),
      empty,
    ],
    ["CLI: topics list", 5, starts(() => cli("topics", "list")), empty],
    ["CLI: produce", 60_000, produces((topic) => cli("produce", topic)), ["a script", sendLines]],
    [
      "CLI: produce Avro",
      60_000,
      produces((topic) => cli("produce", topic), withAvro),
      ["a script", sendLines],
    ],
    ["CLI: consume", 60_000, consumes(consume()), ["a script", printLines]],
    ["CLI: consume --json", 60_000, consumes(consume("--json")), ["a script", printLines]],
    ["CLI: consume Avro", 60_000, consumes(consume(), withAvro), ["a script", printLines]],
  ];
  return rows.map(([name, items, step, baseline]) => ({ name, items, step, baseline }));
}
