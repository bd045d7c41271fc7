import { cp, mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { PassThrough } from "node:stream";
import { RecordBatchBuilder } from "@millrace/protocol";
import { silentLogger } from "@millrace/runtime";
import { createNodeRuntime } from "@millrace/runtime/node";
import { LogManager, parseLogConfig } from "@millrace/storage";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import type { CommandContext } from "../../context.js";
import { exitCodes } from "../../exit-codes.js";
import { createProgram } from "../../program.js";
import { Terminal } from "../../terminal/terminal.js";

const COUNT = 6;
const SEGMENT = `orders-0/${"0".repeat(20)}.log`;
const id = { topic: "orders", topicId: "0b1f2c3d-4e5f-4a6b-8c7d-9e0f1a2b3c4d", partition: 0 };
const runtime = createNodeRuntime({ logger: silentLogger });

let root = "";
/** As a broker left it that was killed after `COUNT` acknowledged batches. */
let crashed = "";

beforeEach(async () => {
  root = await mkdtemp(join(tmpdir(), "millrace-verify-"));
  crashed = join(root, "crashed");
  const live = join(root, "live");
  const config = { reserveBytes: 0 };
  const manager = await LogManager.open({ runtime, path: live, nodeId: 1, config });
  const log = await manager.createLog(id, parseLogConfig());
  for (let index = 0; index < COUNT; index++) {
    const builder = new RecordBatchBuilder();
    builder.append({ key: null, value: `value ${index}`.repeat(10), timestamp: 1_000 });
    log.append(builder.build({ compute: runtime.compute }), { leaderEpoch: 0 });
    await log.whenFlushed(index);
  }
  await cp(live, crashed, { recursive: true, filter: (path) => !path.includes(".lock") });
  await manager.close();
});

afterEach(() => rm(root, { recursive: true, force: true }));

async function change(work: (segment: Uint8Array, batchBytes: number) => void): Promise<void> {
  const path = join(crashed, SEGMENT);
  const bytes = await readFile(path);
  work(bytes, bytes.length / COUNT);
  await writeFile(path, bytes);
}

async function verify(directory = crashed) {
  const stdout = new PassThrough();
  const context: CommandContext = {
    terminal: new Terminal({ stdin: new PassThrough(), stdout, stderr: new PassThrough() }, {}),
    env: {},
    defaults: {},
    signal: new AbortController().signal,
    exitCode: exitCodes.OK,
  };
  const argv = ["log", "verify", directory, "--json"];
  const program = await createProgram(context, { argv });
  await program.parseAsync(argv, { from: "user" });
  return { exitCode: context.exitCode, ...JSON.parse(String(stdout.read(stdout.readableLength))) };
}

/** What a start makes of the same files. */
async function start() {
  const config = { reserveBytes: 0 };
  const manager = await LogManager.open({ runtime, path: crashed, nodeId: 1, config });
  const { state, logEndOffset } = manager.getLog("orders", 0) ?? {};
  await manager.close();
  return { state, logEndOffset };
}

describe("log verify says what the next start does", () => {
  it("to a batch in the last segment that claims more bytes than there are: damage", async () => {
    await change((bytes, batchBytes) => {
      const lengthAt = 2 * batchBytes + 8;
      bytes[lengthAt + 1] = (bytes[lengthAt + 1] ?? 0) ^ 0x10;
    });
    expect(await verify()).toMatchObject({ exitCode: exitCodes.FAILURE, damaged: 1 });
    expect(await start()).toEqual({ state: "quarantined", logEndOffset: COUNT });
  });

  it("to a last batch that a power cut left half in zeros: nothing is damaged", async () => {
    await change((bytes, batchBytes) => bytes.fill(0, bytes.length - batchBytes / 2));
    expect(await verify()).toMatchObject({ exitCode: exitCodes.OK, damaged: 0 });
    expect(await start()).toEqual({ state: "online", logEndOffset: COUNT - 1 });
  });
});
