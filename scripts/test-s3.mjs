// npm run verify -- s3
//
// Runs the object store's contract, the restore drill and tiered storage against SeaweedFS on
// loopback, with its telemetry off. With arguments it runs that Node.js program in their place.
// `weed` must be on the PATH, or in the variable WEED:
//   micromamba create -y -p DIR -c conda-forge seaweedfs

import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, openSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { AwsClient } from "aws4fetch";
import { freePorts } from "../tests/dist/support/process/ports.js";

const START_ATTEMPTS = 3;
const START_MS = 90_000;
const login = { accessKeyId: "testkey", secretAccessKey: "testsecret" };
const tests = [
  "packages/runtime/src/node/objects/",
  "tests/src/integration/backups/drill.test.ts",
  "tests/src/integration/tiering/real-store.test.ts",
];

/** The tests must not see the user's own account. */
const environment = {
  ...Object.fromEntries(Object.entries(process.env).filter(([name]) => !name.startsWith("AWS_"))),
  AWS_EC2_METADATA_DISABLED: "true",
};

/**
 * Returns whether the bucket takes an object.
 * @param {string} endpoint
 */
async function isWritable(endpoint) {
  const client = new AwsClient({ ...login, service: "s3", region: "us-east-1", retries: 0 });
  const put = (path, body) =>
    client.fetch(`${endpoint}/${path}`, {
      method: "PUT",
      body,
      signal: AbortSignal.timeout(20_000),
    });
  try {
    await put("millrace");
    return (await put("millrace/ready", "x".repeat(100_000))).ok;
  } catch {
    return false;
  }
}

/**
 * Returns the tests' exit code, or undefined if the server did not start.
 * @param {string} directory
 */
async function runWithServer(directory) {
  const credentials = [{ accessKey: login.accessKeyId, secretKey: login.secretAccessKey }];
  const identity = { name: "test", credentials, actions: ["Admin", "Read", "Write", "List"] };
  const [config, logPath] = [join(directory, "s3.json"), join(directory, "weed.log")];
  writeFileSync(config, JSON.stringify({ identities: [identity] }));
  const flags = ["s3", "master", "volume", "filer"].flatMap((it) => [
    `${it}.port`,
    `${it}.port.grpc`,
  ]);
  const ports = await freePorts(flags.length);
  const endpoint = `http://127.0.0.1:${ports[0]}`;
  const log = openSync(logPath, "w");
  const weed = spawn(
    environment.WEED ?? "weed",
    [
      ...["server", `-dir=${directory}`, "-ip=127.0.0.1", "-master.telemetry=false"],
      ...["-master.volumeSizeLimitMB=256", "-volume.max=50", "-volume.minFreeSpace=100MiB"],
      ...["-s3", "-s3.port.iceberg=0", `-s3.config=${config}`],
      ...["filer", "s3"].map((it) => `-${it}.localSocket=${join(directory, `${it}.sock`)}`),
      ...flags.map((flag, index) => `-${flag}=${ports[index]}`),
    ],
    { cwd: directory, env: environment, stdio: ["ignore", log, log] },
  );
  await once(weed, "spawn");
  const ended = once(weed, "exit");
  try {
    for (const untilMs = Date.now() + START_MS; !(await isWritable(endpoint)); await sleep(250)) {
      if (weed.exitCode !== null || Date.now() > untilMs) {
        console.error(`SeaweedFS did not start:\n${readFileSync(logPath, "utf8").slice(-2000)}`);
        return undefined;
      }
    }
    const env = {
      ...environment,
      MILLRACE_TEST_S3_ENDPOINT: endpoint,
      AWS_ACCESS_KEY_ID: login.accessKeyId,
      AWS_SECRET_ACCESS_KEY: login.secretAccessKey,
    };
    const vitest = [
      "node_modules/vitest/vitest.mjs",
      "run",
      "--maxWorkers=1",
      "-t",
      "S3",
      ...tests,
    ];
    const argv = process.argv.length > 2 ? process.argv.slice(2) : vitest;
    const [code] = await once(spawn(process.execPath, argv, { env, stdio: "inherit" }), "exit");
    return code ?? 1;
  } finally {
    weed.kill("SIGKILL");
    await ended;
  }
}

let code;
for (let attempt = 1; attempt <= START_ATTEMPTS && code === undefined; attempt++) {
  const directory = mkdtempSync(join(tmpdir(), "millrace-s3-"));
  try {
    code = await runWithServer(directory);
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}
process.exitCode = code ?? 1;
