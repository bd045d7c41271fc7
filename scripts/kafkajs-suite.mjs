// npm run verify -- kafkajs-suite FOLDER [PATTERN]
//
// Runs kafkajs' own tests against a cluster of three Millrace brokers, and says how many pass and why others do not. FOLDER is a
// checkout of kafkajs v2.2.4 in which `npm install` was run. Its tests expect brokers at the ports 9092, 9095 and 9098, the same with
// TLS one port higher, and with TLS and SASL two ports higher. Millrace has one port for all of it.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { connect, createServer } from "node:net";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { pipeline } from "node:stream";
import { fileURLToPath } from "node:url";
import { Millrace } from "../apps/sdk/dist/index.js";
import { ClusterClient, passwordKeys } from "../packages/client-core/dist/index.js";
import { createCertificate, createNodeRuntime } from "../packages/runtime/dist/node/index.js";
import { npmCommand } from "./programs.js";

const root = dirname(dirname(fileURLToPath(import.meta.url)));
const ports = [9092, 9095, 9098];
const users = {
  test: "testtest",
  testscram: "testtestscram=256",
  bob: "bobbob",
  alice: "alicealice",
};
const config = {
  "auto.create.topics.enable": "true",
  "default.replication.factor": "3",
  "fetch.max.wait.ms": "100",
  "group.initial.rebalance.delay.ms": "0",
  "num.partitions": "2",
};

/** What Millrace does not do (yet), by the words of a failed test. The first that fits counts. */
const reasons = [
  ["a broker's configuration while it runs", /alter broker configs/],
  ["resets are kept as offsets, not as -1 or -2", /resetOffsets|resolvedOffsets/],
  ["what Kafka 4 has no more", /ListOffsets v0|max timestamp difference|describeConfigs/],
  ["a script for Docker", /addPartitions\.sh/],
];

function startNode(port, folder) {
  const urls = ports.map((one) => `ws://127.0.0.1:${one}`);
  const settings = Object.entries(config).flatMap(([key, value]) => ["--set", `${key}=${value}`]);
  const program = join(root, "packages", "cli", "dist", "main.cjs");
  const place = ["--port", String(port), "--data-dir", join(folder, String(port))];
  const tls = ["--tls-cert", join(folder, "tls.pem"), "--tls-key", join(folder, "tls.key")];
  // The tests compare the names of hosts.
  const address = ["--advertise", `ws://localhost:${port}`];
  const node = spawn(
    process.execPath,
    [
      program,
      "start",
      "--json",
      ...place,
      ...address,
      ...tls,
      "--allow-plain",
      ...settings,
      "--log-level",
      "error",
      "--join",
      ...urls,
    ],
    {
      stdio: ["ignore", "pipe", "inherit"],
      env: { ...process.env, MILLRACE_CLUSTER_SECRET: "only-for-the-tests-of-kafkajs-here" },
    },
  );
  const ready = new Promise((resolve, reject) => {
    node.stdout.once("data", resolve);
    node.once("exit", (code) => reject(new Error(`the broker at ${port} ended with ${code}`)));
  });
  return { node, ready };
}

function makeCertificate(folder) {
  const validity = { days: 1, nowMs: Date.now() };
  const issuer = createCertificate({ name: "authority", ...validity });
  const own = createCertificate({ name: "broker", hosts: ["localhost"], issuer, ...validity });
  writeFileSync(join(folder, "tls.pem"), own.certificate);
  writeFileSync(join(folder, "tls.key"), own.key, { mode: 0o600 });
}

/** Their passwords are shorter than `admin().users` takes them. */
async function createUsers() {
  const runtime = createNodeRuntime();
  const cluster = new ClusterClient({ runtime, bootstrap: `ws://127.0.0.1:${ports[0]}` });
  for (const [name, password] of Object.entries(users)) {
    const { verifier } = await passwordKeys(runtime, password);
    // The suite's SCRAM user has another password for each mechanism.
    const { sha512 } = await passwordKeys(runtime, password.replace("=256", "=512"));
    const user = { name, change: "create", verifier, sha512 };
    await cluster.request("any", "alterUsers", { users: [user] });
  }
  await cluster.close();
}

/** Kafka's brokers of these tests let in who has no rule. */
async function makeUsers() {
  await createUsers();
  const client = new Millrace({ bootstrap: `ws://127.0.0.1:${ports[0]}` });
  const admin = client.admin();
  const allow = (principal, resourceType, name) => {
    const right = { operation: "all", resourceType, patternType: "literal", name };
    return { principal, effect: "allow", ...right };
  };
  await admin.acls.add([
    allow("test", "everything", ""),
    ...["*", "ANONYMOUS"].flatMap((principal) => [
      allow(principal, "topic", "*"),
      allow(principal, "group", "*"),
      allow(principal, "transactionalId", "*"),
      allow(principal, "cluster", ""),
    ]),
  ]);
  await admin.acls.enforce();
  await client.close();
}

/** Another port of the same broker. */
function forward(from, to) {
  const server = createServer((socket) => {
    const broker = connect(to, "127.0.0.1");
    // Who closes a connection in the middle of something does no harm.
    pipeline(socket, broker, () => undefined);
    pipeline(broker, socket, () => undefined);
  });
  return new Promise((resolve) => server.listen(from, "127.0.0.1", () => resolve(server)));
}

async function runTests(folder, pattern, outputFile) {
  const options = ["-w", "1", "--forceExit", "--ci", "--json", `--outputFile=${outputFile}`];
  const jest = spawn(
    ...npmCommand("exec", "--", "jest", ...options, "--testPathPattern", pattern),
    {
      cwd: folder,
      stdio: ["ignore", "ignore", "inherit"],
      env: { ...process.env, KAFKA_VERSION: "2.4", KAFKAJS_DEBUG_PROTOCOL_BUFFERS: "1" },
    },
  );
  await once(jest, "close");
  return JSON.parse(readFileSync(outputFile, "utf8"));
}

function report({ numPassedTests, numPendingTests, testResults }) {
  const counts = new Map();
  const others = [];
  const failed = testResults.flatMap(({ assertionResults }) =>
    assertionResults.filter(({ status }) => status === "failed"),
  );
  for (const { failureMessages, fullName } of failed) {
    const words = [fullName, ...failureMessages].join("\n");
    const [reason] = reasons.find(([, pattern]) => pattern.test(words)) ?? [];
    if (reason === undefined) {
      others.push(fullName);
    } else {
      counts.set(reason, (counts.get(reason) ?? 0) + 1);
    }
  }
  console.log(`${numPassedTests} passed, ${failed.length} failed, ${numPendingTests} skipped`);
  for (const [reason, count] of counts) {
    console.log(`${String(count).padStart(5)}  ${reason}`);
  }
  for (const name of others) {
    console.log(`       ${name}`);
  }
  return others.length === 0;
}

const [folder, pattern = "src/"] = process.argv.slice(2);
if (folder === undefined || folder === "--help") {
  console.error("usage: npm run verify -- kafkajs-suite FOLDER [PATTERN]");
  process.exit(2);
}
const home = mkdtempSync(join(tmpdir(), "millrace-kafkajs-"));
makeCertificate(home);
const nodes = ports.map((port) => startNode(port, home));
const forwards = await Promise.all(
  ports.flatMap((port) => [forward(port + 1, port), forward(port + 2, port)]),
);
try {
  await Promise.all(nodes.map(({ ready }) => ready));
  await makeUsers();
  const results = await runTests(folder, pattern, join(home, "results.json"));
  process.exitCode = report(results) ? 0 : 1;
} finally {
  for (const server of forwards) {
    server.close();
  }
  for (const { node } of nodes) {
    node.removeAllListeners("exit");
    node.kill();
  }
  await Promise.all(nodes.map(({ node }) => new Promise((done) => node.once("close", done))));
  rmSync(home, { recursive: true, force: true });
}
