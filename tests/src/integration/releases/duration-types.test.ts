import { fileURLToPath } from "node:url";
import ts from "typescript";
import { expect, it } from "vitest";

const PROGRAM = `
import { Millrace, type ProducerOptions, type RetryOptions } from "millrace";

const options: ProducerOptions = { lingerMs: "5ms" };
const client = new Millrace({ bootstrap: "ws://broker:9092", requestTimeoutMs: "30s" });
void client.producer(options).send({ topic: "emails", value: "hello", delayMs: "1h" });
void client.admin().listTopics({ timeoutMs: "5s" });

const retry: RetryOptions = { attempts: 2, backoffMs: (attempt) => attempt * 100 };
const worker = client.consumer({ group: "billing", topics: "orders" });
void worker.run(() => {}, { retry });
`;

it("compiles a program that gives durations as text, in calls and in typed variables", () => {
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
