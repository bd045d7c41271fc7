import { fileURLToPath } from "node:url";
import ts from "typescript";
import { expect, it } from "vitest";

const source = `
  import { json, type Millrace, type Producer, type RecordMetadata, type SentRecords } from "millrace";
  declare const client: Millrace;
  const producer = client.producer();
  const topic = client.topic("t", { value: json<{ amount: number }>() });

  declare const record: Parameters<Producer["send"]>[0];
  const one: Promise<RecordMetadata>[] = [producer.send(record), topic.send({ value: { amount: 1 } })];
  const many: Promise<SentRecords>[] = [producer.send([record]), topic.send([])];
  one.push(null! as ReturnType<Producer["send"]>);
  many.push(null! as ReturnType<typeof topic.send>);

  producer.send({ topic: "t", key: "a", value: 5 });
  producer.send([{ topic: "t", key: 5, value: "a" }]);
  topic.send({ key: "a", value: { amount: "5" } });
  topic.producer().send([{ key: "a", value: { amount: "5" } }]);
`;

it("gives each wrong send one short error at its wrong field, and the right ones none", () => {
  const path = fileURLToPath(new URL("program.mts", import.meta.url));
  const options = {
    strict: true,
    types: [],
    module: ts.ModuleKind.NodeNext,
    lib: ["lib.esnext.d.ts"],
  };
  const readFile = (name: string) =>
    name.endsWith("program.mts") ? source : ts.sys.readFile(name);
  const host = Object.assign(ts.createCompilerHost(options), { readFile });
  const program = ts.createProgram([path], options, host);
  const errors = program.getSemanticDiagnostics(program.getSourceFile(path));
  expect(errors.map(({ length, start }) => source.slice(start, start + length))).toEqual([
    "value",
    "key",
    "amount",
    "amount",
  ]);
  for (const { messageText } of errors) {
    expect(ts.flattenDiagnosticMessageText(messageText, " ").length).toBeLessThan(200);
  }
});
