import { mkdtemp, readdir, rm } from "node:fs/promises";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, it } from "vitest";
import { millrace, millraceProcess } from "../../support/cli/millrace.js";
import { BrokerProcess } from "../../support/process/broker-process.js";

let directory = "";
let broker: BrokerProcess;

beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), "millrace-dev-"));
  broker = await BrokerProcess.start({ dataDirectory: join(directory, "data") });
});

afterAll(async () => {
  await broker.stop();
  await rm(directory, { recursive: true, force: true });
});

/** Prints where the broker is, and ends with 3. */
const program = [
  "--",
  process.execPath,
  "-e",
  "console.log(process.env.MILLRACE_BOOTSTRAP); process.exitCode = 3",
];

it("millrace dev runs a program beside a broker, and ends with it and its exit code", async () => {
  const data = join(directory, "dev");
  const result = await millraceProcess(["dev", "--port", "0", "--data-dir", data, ...program]);
  expect(result.code).toBe(3);
  expect(result.stdout).toMatch(/^ws:\/\/127\.0\.0\.1:\d+$/m);
  expect(result.stdout).toMatch(/page +http:\/\/127\.0\.0\.1:\d+/);
  expect((await readdir(data)).sort()).toEqual([".gitignore", "data"]);
});

it("uses the Millrace that has the port, and the next port when something else has it", async () => {
  const { port } = new URL(broker.url);
  const used = await millraceProcess([
    "dev",
    "--port",
    port,
    "--data-dir",
    join(directory, "x"),
    ...program,
  ]);
  expect(used.stdout).toContain(broker.url);
  expect(used.stderr).toContain("runs at port");

  const other = createServer((socket) => socket.destroy());
  await new Promise<void>((resolve) => other.listen(0, "127.0.0.1", resolve));
  const taken = (other.address() as { port: number }).port;
  const data = join(directory, "y");
  const moved = await millraceProcess([
    "dev",
    "--port",
    String(taken),
    "--data-dir",
    data,
    ...program,
  ]);
  other.close();
  expect(moved.code).toBe(3);
  expect(moved.stderr).toContain(`Port ${taken} is taken`);
});

it("ends with the exit code of a program that ends at once", async () => {
  const data = join(directory, "short");
  const { code } = await millraceProcess(["dev", "--port", "0", "--data-dir", data, "--", "true"]);
  expect(code).toBe(0);
});

it.each(["SIGKILL", "SIGTERM"])("fails when %s kills the program", async (signal) => {
  const { port } = new URL(broker.url);
  const killed = ["--", process.execPath, "-e", `process.kill(process.pid, '${signal}')`];
  const { code, stderr } = await millraceProcess(["dev", "--port", port, ...killed]);
  expect(code).toBe(1);
  expect(stderr).toContain(`was killed by ${signal}`);
});

it("ends with its program although the broker that it uses has stopped", async () => {
  const other = await BrokerProcess.start({ dataDirectory: join(directory, "other") });
  const stopsBroker = `setTimeout(() => process.kill(${other.pid}, "SIGKILL"), 500); setTimeout(() => {}, 2_500)`;
  const { port } = new URL(other.url);
  const argv = ["dev", "--port", port, "--", process.execPath, "-e", stopsBroker];
  // A call that waits for the broker takes a minute.
  expect((await millraceProcess(argv)).code).toBe(0);
}, 30_000);

it("refuses a port that cannot exist", async () => {
  const { code, stderr } = await millrace(["dev", "--port", "99999"]);
  expect(code).toBe(64);
  expect(stderr).toContain("Expected a port from 0 to 65535.");
});

it("reports a program that does not exist, without a stack trace", async () => {
  const missing = join(directory, "missing-program");
  const { code, stderr } = await millraceProcess([
    "dev",
    "--port",
    new URL(broker.url).port,
    "--",
    missing,
  ]);
  expect(code).toBe(66);
  expect(stderr).toContain(`The program ${missing} was not found.`);
  expect(stderr).not.toContain("node:internal");
});

it("millrace top prints one picture where nobody looks", async () => {
  const env = { MILLRACE_BOOTSTRAP: broker.url };
  await millrace(["topics", "create", "watched"], { env });
  const { code, stdout } = await millrace(["top"], { env });
  expect(code).toBe(0);
  expect(stdout).toMatch(/^healthy/m);
  expect(stdout).toMatch(/^watched +1 /m);
  expect(JSON.parse((await millrace(["top", "--json"], { env })).stdout)).toMatchObject({
    topics: [{ name: "watched" }],
  });
});
