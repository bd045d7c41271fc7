import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Millrace } from "millrace";
import { describe, expect, it, onTestFailed } from "vitest";
import { BrokerProcess } from "../../support/process/broker-process.js";
import { lacksTool } from "../../support/process/tools.js";
import { earlyAcknowledgement, readTrace, type Traced } from "./system-calls.js";

const RECORDS = 20;
const CALLS = "pwrite64,pwritev,pwritev2,write,writev,sendto,sendmsg,fdatasync,fsync";

/** Why the kernel cannot be watched here, as the end of a test's name. */
const lacksStrace = lacksTool("strace", "-o", "/dev/null", "true");

/**
 * Whether the call writes a response to a client. A child's standard error is a socket too, but not
 * one of TCP. Pings and pongs, whose first bytes are 0x89 and 0x8a, are no responses.
 */
const isAnswer = ({ name, path, text }: Traced): boolean =>
  /^(write|writev|sendto|sendmsg)$/.test(name) &&
  path.startsWith("TCP") &&
  !/^[^"]*"\\21[12]/.test(text);

/** The system calls of a broker while records are sent one by one, each awaited. */
async function traceSends(flush: "sync" | "os"): Promise<{ calls: Traced[]; logPath: string }> {
  const directory = mkdtempSync(join(tmpdir(), "millrace-strace-"));
  const dataDirectory = join(directory, "data");
  const output = join(directory, "trace");
  const broker = await BrokerProcess.start({
    dataDirectory,
    environment: { UV_USE_IO_URING: "0" },
  });
  try {
    await using client = new Millrace(broker.url);
    await client.admin().createTopic("traced", { partitions: 1, config: { flush } });
    const producer = client.producer();
    await producer.send({ topic: "traced", value: "warm" });
    const traceOptions = ["-f", "-yy", "-s", "65536", "-e", `trace=${CALLS}`, "-o", output];
    const strace = spawn("strace", [...traceOptions, "-p", String(broker.pid)], {
      stdio: ["ignore", "ignore", "pipe"],
    });
    // It says when it is attached.
    await once(strace.stderr, "data");
    for (let index = 0; index < RECORDS; index++) {
      await producer.send({ topic: "traced", value: markerOf(index) });
    }
    // The client can have a response before strace has seen that write return.
    await producer.send({ topic: "traced", value: "last" });
    const ended = once(strace, "exit");
    strace.kill("SIGINT");
    await ended;
    const trace = readFileSync(output, "utf8");
    onTestFailed(() => {
      writeFileSync(`${directory}.trace`, trace);
      console.error(`the trace is in ${directory}.trace`);
    });
    const calls = readTrace(trace);
    return { calls, logPath: join(dataDirectory, "traced-0", "00000000000000000000.log") };
  } finally {
    await broker.kill();
    rmSync(directory, { recursive: true, force: true });
  }
}

const markerOf = (index: number): string => `record-number-${index}-of-the-trace`;

async function earlyOnes(flush: "sync" | "os"): Promise<string[]> {
  const { calls, logPath } = await traceSends(flush);
  const markers = Array.from({ length: RECORDS }, (_, index) => markerOf(index));
  return markers
    .map((marker) => earlyAcknowledgement(calls, { marker, logPath, isAnswer }))
    .filter((early) => early !== undefined);
}

describe("the kernel's view of an acknowledgement", () => {
  it.skipIf(lacksStrace)("comes after the fdatasync that covers it", async () => {
    expect(await earlyOnes("sync")).toEqual([]);
  });

  it.skipIf(lacksStrace)("comes before it with flush=os (negative control)", async () => {
    const early = await earlyOnes("os");
    expect(early.length).toBe(RECORDS);
    expect(early[0]).toContain("before a fdatasync covered it");
  });
});
