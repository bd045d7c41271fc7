// The examples of the README and of the guides, run as written against a real broker.

import * as events from "node:events";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import * as threads from "node:worker_threads";
import { silentLogger } from "@millrace/runtime";
import { type RunningServer, startServer } from "@millrace/server";
import * as streams from "@millrace/streams";
import * as sdkTraceNode from "@opentelemetry/sdk-trace-node";
import ts from "typescript";
import { afterAll, beforeAll, beforeEach, describe, expect, it, vi } from "vitest";
import * as zod from "zod";
import * as avro from "./avro.js";
import * as millrace from "./index.js";
import * as opentelemetry from "./opentelemetry.js";
import * as protobuf from "./protobuf.js";

interface Example {
  readonly section: string;
  readonly code: string;
}

function examplesIn(path: string): Example[] {
  const text = readFileSync(new URL(path, import.meta.url), "utf8");
  let section = "";
  const examples: Example[] = [];
  for (const [, heading, code] of text.matchAll(/^##? (.+)$|^```ts\n([\s\S]*?)^```$/gm)) {
    section = heading ?? section;
    if (code !== undefined) {
      examples.push({ section, code });
    }
  }
  return examples;
}

const guides = [
  "producing",
  "record-ids",
  "consuming",
  "retries",
  "queues",
  "steps",
  "job-control",
  "schedules",
  "transactions",
  "typed-topics",
  "schema-registry",
  "keys",
  "tables",
  "streams",
  "tracing",
  "administration",
  "coming-from-kafkajs",
  "coming-from-bullmq",
];
const pathOf = (guide: string) => `../../../docs/guides/${guide}.md`;
const pages = ["../README.md", ...guides.map(pathOf)];
const examples = pages.flatMap(examplesIn);

const modules: Record<string, unknown> = {
  "millrace/avro": avro,
  "millrace/protobuf": protobuf,
  "millrace/opentelemetry": opentelemetry,
  "millrace/streams": streams,
  "@opentelemetry/sdk-trace-node": sdkTraceNode,
  "node:events": events,
  "node:worker_threads": threads,
  zod,
};
const directory = mkdtempSync(join(tmpdir(), "millrace-readme-"));
let server: RunningServer;

beforeAll(async () => {
  server = await startServer({ port: 0, dataDirectory: directory, logger: silentLogger });
});

/** The topics and records that the examples expect. */
beforeEach(async () => {
  await using client = new millrace.Millrace({ bootstrap: server.url, logger: silentLogger });
  for (const topic of ["invoices", "orders", "typed-orders", "payments", "payments-dead"]) {
    await client
      .admin()
      .createTopic(topic, { ifNotExists: true, partitions: topic === "orders" ? 3 : 1 });
  }
  const values = Array.from({ length: 12 }, (_, id) => JSON.stringify({ id }));
  await client.producer().send(values.map((value) => ({ topic: "orders", key: "k", value })));
});

afterAll(async () => {
  await server.stop();
  rmSync(directory, { recursive: true });
});

/** Runs TypeScript with these names in scope, and `import`s from `names.modules`. */
async function execute(code: string, names: Readonly<Record<string, unknown>>): Promise<void> {
  const local = code.replaceAll("ws://127.0.0.1:9092", server.url);
  const { outputText } = ts.transpileModule(`${local}\nexport {};`, {
    compilerOptions: { target: ts.ScriptTarget.ES2022, module: ts.ModuleKind.ES2022 },
  });
  const body = outputText
    .replace(/^import (.+) from "(.+)";$/gm, 'const $1 = modules["$2"];')
    .replace(/^export \{\};$/gm, "");
  const AsyncFunction = Object.getPrototypeOf(async () => {}).constructor as new (
    ...parts: string[]
  ) => (...values: unknown[]) => Promise<void>;
  const run = new AsyncFunction(...Object.keys(names), body);
  await run(...Object.values(names));
}

describe("the guides", () => {
  it("have examples", () => {
    expect(pages.filter((page) => examplesIn(page).length === 0)).toEqual([]);
  });

  it.each(guides)("begin with a whole program for an empty broker: %s", async (guide) => {
    const dataDirectory = mkdtempSync(join(tmpdir(), "millrace-guide-"));
    const empty = await startServer({ port: 0, dataDirectory, logger: silentLogger });
    const close = vi.spyOn(millrace.Millrace.prototype, "close");
    const once = vi.fn();
    // A service ends at its signal, which comes with its first output.
    const log = vi.fn(() => once.mock.lastCall?.[1]());
    const dir = vi.spyOn(console, "dir").mockImplementation(() => {});
    try {
      const code = examplesIn(pathOf(guide))[0]?.code.replaceAll("ws://127.0.0.1:9092", empty.url);
      const names = { modules: { ...modules, millrace }, process: { once }, console: { log } };
      await execute(code ?? "", names);
      expect(log).toHaveBeenCalled();
    } finally {
      dir.mockRestore();
      await Promise.all(close.mock.results.map(({ value }) => value));
      close.mockRestore();
      await empty.stop();
      rmSync(dataDirectory, { recursive: true });
    }
  });

  it.each(examples)("run as written: $section", async ({ code }) => {
    const log = vi.spyOn(console, "log").mockImplementation(() => {});
    const dir = vi.spyOn(console, "dir").mockImplementation(() => {});
    const clients: millrace.Millrace[] = [];
    class Millrace extends millrace.Millrace {
      constructor(options: string | millrace.MillraceOptions) {
        super(options);
        clients.push(this);
      }
    }
    const closeClients = () => Promise.all(clients.map((client) => client.close()));
    // A service has no end of its own, so it is shut down after three records.
    let handled = 0;
    const rejectsIfStopped = /until: "end"/.test(code);
    const handle = (rows?: unknown) => {
      handled += Array.isArray(rows) ? rows.length : 1;
      if (handled >= 3 && !rejectsIfStopped) {
        void closeClients();
      }
      return "an invoice";
    };
    if (code.includes("SIGTERM")) {
      log.mockImplementation(handle);
    }
    try {
      await execute(code, {
        ...(code.includes("const client =") ? {} : { client: new Millrace(server.url) }),
        modules: { ...modules, millrace: { ...millrace, Millrace } },
        process: { once() {} },
        store: handle,
        invoiceFor: handle,
      });
      expect(log.mock.calls.length > 0 || handled >= 3).toBe(true);
    } finally {
      log.mockRestore();
      dir.mockRestore();
      await closeClients();
    }
  });
});
