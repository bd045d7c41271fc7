// npm run bench:peers -- --cold-start [--help]
//
// The CPU time from a process' start to its first acknowledged record, beside kafkajs, and that of
// `millrace topics list`. All programs take turns against one Millrace broker.

import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { pathToFileURL } from "node:url";
import { parseArgs } from "node:util";
import { checkAgainst, optionsOrExit, wholeNumber } from "./flags.js";
import { createKafkaTopic } from "./kafka-topic.js";
import { Medians } from "./medians.js";
import { cacheDirectory, checkout, here } from "./places.js";
import { startServer } from "./servers/start.js";

const usage = "npm run bench:peers -- --cold-start [--turns N] [--against CHECKOUT]";

const MILLRACE = `import { Millrace } from "millrace";
await new Millrace().producer().send({ topic: "first", value: "hello" });
process.exit();`;
const KAFKAJS = `import { Kafka } from "kafkajs";
const brokers = [new URL(process.env.MILLRACE_BOOTSTRAP).host];
const producer = new Kafka({ brokers, logLevel: 0 }).producer();
await producer.connect();
await producer.send({ topic: "first", messages: [{ value: "hello" }] });
process.exit();`;
const REPORT = `process.on("exit", () => {
  const { user, system } = process.cpuUsage();
  require("node:fs").writeSync(1, JSON.stringify({ cpuMs: (user + system) / 1e3, ms: process.uptime() * 1e3 }));
});`;

interface Program {
  readonly name: string;
  readonly cwd: string;
  readonly parameters: readonly string[];
}

const { against, turns } = optionsOrExit((args) => {
  const { values } = parseArgs({
    args,
    options: {
      "cold-start": { type: "boolean" },
      turns: { type: "string", default: "15" },
      against: { type: "string" },
    },
  });
  checkAgainst(values.against);
  return { against: values.against, turns: wholeNumber("--turns", values.turns, 1) };
}, usage);

mkdirSync(cacheDirectory, { recursive: true });
// A project in the checkout finds the SDK's third-party packages.
const project = mkdtempSync(join(cacheDirectory, "cold-start-"));
const directory = mkdtempSync(join(tmpdir(), "millrace-cold-start-"));
process.on("exit", () => {
  for (const folder of [project, directory]) {
    rmSync(folder, { recursive: true, force: true });
  }
});
const reporter = join(project, "report.cjs");
writeFileSync(reporter, REPORT);
const packing: { stageSdk(folder: string): void } = await import(
  pathToFileURL(join(checkout, "scripts", "packing.js")).href
);
packing.stageSdk(join(project, "node_modules", "millrace"));

const logFile = join(directory, "server.log");
const server = await startServer({ kind: "millrace", durability: "sync", directory, logFile });
await createKafkaTopic({ address: new URL(server.address).host, replicas: 1, topic: "first" }, 1);
const medians = new Medians();

function compare(programs: readonly Program[]): void {
  // Variables such as NODE_EXTRA_CA_CERTS would add the same time to every start.
  const env = { MILLRACE_BOOTSTRAP: server.address, HOME: directory };
  for (let turn = 0; turn < turns; turn++) {
    let firstMs: number | undefined;
    for (const { cwd, name, parameters } of programs) {
      const output = execFileSync(process.execPath, ["--require", reporter, ...parameters], {
        cwd,
        env,
        encoding: "utf8",
        timeout: 60_000,
      });
      const { cpuMs, ms } = JSON.parse(output.slice(output.lastIndexOf("{"))) as {
        cpuMs: number;
        ms: number;
      };
      firstMs ??= cpuMs;
      medians.add(name, { "CPU ms": cpuMs, "CPU ÷ the first of its kind": cpuMs / firstMs, ms });
    }
  }
}

const sender = (name: string, cwd: string, code: string): Program => ({
  name: `first record, ${name}`,
  cwd,
  parameters: ["--input-type=module", "--eval", code],
});
const checkouts = Object.entries({
  ...(against !== undefined && { before: resolve(against) }),
  "this checkout": checkout,
});
compare([
  sender("kafkajs", here, KAFKAJS),
  sender("the SDK alone", project, MILLRACE),
  ...checkouts.map(([name, root]) => sender(name, root, MILLRACE)),
]);
const parameters = [join("packages", "cli", "dist", "main.cjs"), "topics", "list"];
compare(checkouts.map(([name, cwd]) => ({ name: `topics list, ${name}`, cwd, parameters })));
await server.stop();
medians.print({ json: false });
