// Promise 1: the examples of the previous release's manual still run. Each one runs on a broker as it comes,
// and again as in production: with a login, only the rights that its manual lists, changed defaults,
// and topics that have settings of their own. It uses the built packages.

import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { silentLogger } from "@millrace/runtime";
import { startServer } from "@millrace/server";
import * as sdkTraceNode from "@opentelemetry/sdk-trace-node";
import * as sdk from "millrace";
import ts from "typescript";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { previousRelease, recordsFolder, upgradeSteps } from "./checkout.js";
import type { Example } from "./manual-examples.js";

const DAY_MS = 86_400_000;
const PASSWORD = "the-password-of-this-test";
const CHANGED_DEFAULTS = {
  "num.partitions": "2",
  "log.retention.ms": String(3 * DAY_MS),
  "log.retention.bytes": "500000000",
  "log.message.timestamp.type": "LogAppendTime",
  "message.max.bytes": "200000",
  "offsets.retention.minutes": "1440",
};
const OWN_SETTINGS = {
  "retention.ms": 30 * DAY_MS,
  "retention.bytes": -1,
  "max.message.bytes": 2_000_000,
};

const read = (name: string) =>
  JSON.parse(readFileSync(join(recordsFolder, previousRelease.version, name), "utf8"));

const examples: Example[] = read("examples.json");
for (const { recorded, section, upgraded } of upgradeSteps.examples) {
  const index = examples.findIndex(
    (each) => each.section === section && each.code.includes(recorded),
  );
  if (index < 0) {
    throw new Error(`upgrade-steps.json edits "${recorded}", which no example of ${section} has`);
  }
  examples[index] = { section, code: examples[index].code.replace(recorded, upgraded) };
}

/** @param right as for `millrace acls add`, such as `read,write topic:orders-*` */
function aclsOf(principal: string, right: string) {
  const [operations, resourceType, name = ""] = right.split(/[ :]/);
  const patternType = name.endsWith("*") ? "prefixed" : "literal";
  const resource = { resourceType, patternType, name: name.replace("*", "") };
  return operations
    .split(",")
    .map((operation) => ({ principal, effect: "allow", operation, ...resource }));
}

/** Starts a broker with the topics and records that an example expects, and returns its URL. */
async function startBroker(
  code: string,
  defaults: object = {},
  config: object = {},
): Promise<string> {
  const dataDirectory = mkdtempSync(join(tmpdir(), "millrace-manual-"));
  const server = await startServer({
    port: 0,
    dataDirectory,
    logger: silentLogger,
    config: { "group.initial.rebalance.delay.ms": "0", ...defaults },
  });
  onTestFinished(async () => {
    await server.stop();
    rmSync(dataDirectory, { recursive: true });
  });
  await using client = new sdk.Millrace({ bootstrap: server.url, logger: silentLogger });
  for (const topic of ["invoices", "orders", "payments", "payments-dead", "thumbnails"]) {
    await client.admin().createTopic(topic, { partitions: topic === "orders" ? 3 : 1, config });
  }
  const orders = Array.from({ length: 12 }, (_, id) => ({
    topic: "orders",
    partition: id % 3,
    key: `k${id % 3}`,
    value: JSON.stringify({ id }),
  }));
  await client.producer().send(orders);
  if (code.includes('"accounts"')) {
    await client.admin().createTopic("accounts", {
      partitions: 12,
      config: { ...config, "key.index": "true", "retention.ms": -1, "retention.bytes": -1 },
    });
    await client.producer().send({ topic: "accounts", key: "acct-18", value: '{"amount":1}' });
  }
  // The transfer continues the first example of its guide, and would be declined without a balance.
  if (code.includes("function transfer")) {
    await client.producer().send({ topic: "accounts", key: "acct-17", value: '{"amount":30}' });
  }
  return server.url;
}

/** Enforces ACLs, and returns the login of a user that has only these rights. */
async function userWith(bootstrap: string, rights: readonly string[]): Promise<object> {
  const auth = { username: "operator", password: PASSWORD };
  await using anonymous = new sdk.Millrace({ bootstrap, logger: silentLogger });
  const { acls, users } = anonymous.admin();
  await users.create("operator", PASSWORD);
  await users.create("program", PASSWORD);
  await acls.add([
    ...aclsOf("operator", "all everything"),
    ...rights.flatMap((right) => aclsOf("program", right)),
  ]);
  await using operator = new sdk.Millrace({ bootstrap, auth, logger: silentLogger });
  await operator.admin().acls.enforce();
  return { username: "program", password: PASSWORD };
}

/** Runs TypeScript with these names in scope. Its imports call `names.load`. */
async function execute(code: string, names: Record<string, unknown>): Promise<void> {
  const compilerOptions = { target: ts.ScriptTarget.ES2022, module: ts.ModuleKind.ES2022 };
  const body = ts
    .transpileModule(`${code}\nexport {};`, { compilerOptions })
    .outputText.replace(/^import (.+) from (".+");$/gm, "const $1 = await load($2);")
    .replace(/^export \{\};$/gm, "");
  const AsyncFunction = Object.getPrototypeOf(execute).constructor;
  await new AsyncFunction(...Object.keys(names), body)(...Object.values(names));
}

/** Returns how often the example has printed something or handled a record. */
async function run(code: string, bootstrap: string, auth?: object): Promise<number> {
  const clients: sdk.Millrace[] = [];
  class Millrace extends sdk.Millrace {
    constructor(options?: string | object) {
      super({ ...(typeof options === "object" && options), bootstrap, auth });
      clients.push(this);
    }
  }
  const close = () => Promise.all(clients.map((client) => client.close()));
  onTestFinished(close);
  // A service has no end of its own, so it is shut down after three records.
  const rejectsIfStopped = /until: "end"/.test(code);
  const handle = vi.fn(() => {
    if (handle.mock.calls.length === 3 && !rejectsIfStopped) {
      void close();
    }
    return "an invoice";
  });
  const log = vi.fn();
  const error = vi.fn();
  const modules = { millrace: { ...sdk, Millrace }, "@opentelemetry/sdk-trace-node": sdkTraceNode };
  await execute(code, {
    ...(!code.includes("const client =") && { client: new Millrace() }),
    load: (name: string) =>
      modules[name] ?? import(name.replace("millrace/streams", "@millrace/streams")),
    console: { log: code.includes("SIGTERM") ? handle : log, error },
    process: { once() {} },
    store(values: unknown) {
      // A bulk insert stores a list of records.
      const records = Array.isArray(values) ? values : [values];
      return records.map(() => handle());
    },
    invoiceFor: handle,
  });
  expect(error).not.toHaveBeenCalled();
  return log.mock.calls.length + handle.mock.calls.length;
}

describe.each(examples)("the example $section", ({ code, section }) => {
  it("runs on a broker as it comes", async () => {
    expect(await run(code, await startBroker(code))).toBeGreaterThan(0);
  });

  it("runs with its manual's rights, and changed defaults", async () => {
    const rights = read("rights.json")[section];
    expect(rights, `list "${section}" in rights.json`).toBeDefined();
    const url = await startBroker(code, CHANGED_DEFAULTS, OWN_SETTINGS);
    expect(await run(code, url, await userWith(url, rights))).toBeGreaterThan(0);
  });
});

it("refuses an example whose user lacks a right", async () => {
  const code = 'await client.producer().send({ topic: "orders", value: "paid" });';
  const url = await startBroker(code);
  await expect(
    run(code, url, await userWith(url, ["read topic:orders", "write topic:invoices"])),
  ).rejects.toMatchObject({
    code: "TOPIC_AUTHORIZATION_FAILED",
  });
});
