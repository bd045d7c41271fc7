import { fileURLToPath } from "node:url";
import ts from "typescript";
import { expect, it } from "vitest";

const PROGRAM = `
import { type ConsumerOptions, type Duration, Millrace, type ProducerOptions, type ProducerRecord, type RetryOptions } from "millrace";

export const read = (producer: ProducerOptions, consumer: ConsumerOptions, record: ProducerRecord): number =>
  (producer.lingerMs ?? 0) + (consumer.maxWaitMs ?? 0) + (record.delayMs ?? 0);

const options: ProducerOptions<Duration> = { lingerMs: "5ms" };
const client = new Millrace({ bootstrap: "ws://broker:9092", requestTimeoutMs: "30s" });
void client.producer(options).send({ topic: "emails", value: "hello", delayMs: "1h" });
void client.admin().listTopics({ timeoutMs: "5s" });

const slower = (retry: RetryOptions): RetryOptions => ({ ...retry, backoffMs: 2 * (retry.backoffMs ?? 0) });
const worker = client.consumer({ group: "billing", topics: "orders" });
void worker.run(() => {}, { retry: slower({ attempts: 2 }) });
void worker.run(() => {}, { retry: { attempts: 2, backoffMs: (attempt) => attempt * 100 } });
`;

it("compiles a program that reads durations as numbers, and passes them as text", () => {
  const path = fileURLToPath(new URL("durations.ts", import.meta.url));
  const options = { strict: true, skipLibCheck: true, module: ts.ModuleKind.NodeNext, types: [] };
  const host = ts.createCompilerHost(options);
  const { readFile } = host;
  host.readFile = (name) => (name === path ? PROGRAM : readFile(name));
  const errors = ts
    .getPreEmitDiagnostics(ts.createProgram([path], options, host))
    .map(({ messageText }) => ts.flattenDiagnosticMessageText(messageText, "\n"));
  expect(errors).toEqual([]);
}, 60_000);
