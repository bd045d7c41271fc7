// npm run verify -- memory
//
// One broker under a memory limit, with saturating producers and many slow readers. The limit is
// shown to the broker in the files of its control group, but the kernel does not enforce it. The
// exit code is 1 if the broker's peak resident memory exceeds the limit, or if a send fails.

import { execFileSync } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { type AddressInfo, connect, createServer } from "node:net";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { silentLogger } from "@millrace/runtime";
import { Millrace } from "millrace";
import { commandOptions } from "../../support/command/options.js";
import { BrokerProcess } from "../../support/process/broker-process.js";
import { runIsolated } from "../rig/namespaces.js";

const MIB = 1024 * 1024;
const TOPIC = "events";
const RECORD_BYTES = 64 * 1024;
const SENDS_IN_FLIGHT = 128;
/** A slow reader takes one chunk of at most 64 KiB from its socket in this time. */
const READ_PAUSE_MS = 250;

const values = commandOptions("memory", "Does a busy broker stay below its memory limit?", {
  limit: { kind: "count", default: 256, help: "the limit in MiB" },
  producers: { kind: "count", default: 8, help: "clients that send as fast as they can" },
  readers: { kind: "count", default: 100, help: "clients that read slowly" },
  seconds: { kind: "amount", default: 20, help: "how long the load runs" },
  cli: { kind: "text", help: "the built command line of another checkout" },
});

/** Covers the control groups in this mount namespace with files of both cgroup versions. */
function showLimit(bytes: number): void {
  const root = "/sys/fs/cgroup";
  execFileSync("mount", ["-t", "tmpfs", "limit", root]);
  for (const line of readFileSync("/proc/self/cgroup", "utf8").trim().split("\n")) {
    const [, controller = "", path = ""] = line.split(":");
    const folder = join(root, controller, path);
    mkdirSync(folder, { recursive: true });
    for (const file of ["max", "high", "limit_in_bytes", "soft_limit_in_bytes"]) {
      writeFileSync(join(folder, `memory.${file}`), `${bytes}\n`);
    }
  }
}

/** Returns the address of a proxy that passes the broker's responses on slowly. */
async function slowLinkTo(port: number): Promise<string> {
  const proxy = createServer((client) => {
    const broker = connect(port, "127.0.0.1");
    client.on("error", () => {}).on("close", () => broker.destroy());
    broker.on("error", () => {}).on("close", () => client.destroy());
    client.pipe(broker).on("data", (chunk: Buffer) => {
      client.write(chunk);
      broker.pause();
      setTimeout(() => broker.resume(), READ_PAUSE_MS);
    });
  });
  await once(proxy.listen(0, "127.0.0.1"), "listening");
  return `ws://127.0.0.1:${(proxy.address() as AddressInfo).port}`;
}

async function main(directory: string): Promise<number> {
  execFileSync("ip", ["link", "set", "lo", "up"]);
  showLimit(values.limit * MIB);
  const broker = await BrokerProcess.start({ dataDirectory: directory, cli: values.cli });
  const clientOf = (bootstrap: string): Millrace =>
    new Millrace({ bootstrap, logger: silentLogger });
  // The retention bounds the use of the disk.
  const config = { "segment.bytes": String(16 * MIB), "retention.bytes": String(64 * MIB) };
  await clientOf(broker.url).admin().createTopic(TOPIC, { partitions: 12, config });
  const counts = { written: 0, read: 0, failures: 0 };
  const fail = (error: unknown): void => {
    if (counts.failures++ === 0) {
      console.error(error);
    }
  };
  const slowLink = await slowLinkTo(broker.port);
  for (let reader = 0; reader < values.readers; reader++) {
    clientOf(slowLink)
      .consumer({ group: `reader-${reader}`, topics: TOPIC, from: "earliest" })
      .run(() => void counts.read++)
      .catch(fail);
  }
  const value = randomBytes(RECORD_BYTES);
  for (let client = 0; client < values.producers; client++) {
    const producer = clientOf(broker.url).producer();
    const send = async (): Promise<void> => {
      for (;;) {
        await producer.send({ topic: TOPIC, value });
        counts.written++;
      }
    };
    for (let lane = 0; lane < SENDS_IN_FLIGHT; lane++) {
      send().catch(fail);
    }
  }
  await sleep(values.seconds * 1_000);
  const status = readFileSync(`/proc/${broker.pid}/status`, "utf8");
  const peakMib = Number(/^VmHWM:\s*(\d+) kB/m.exec(status)?.[1]) / 1024;
  const mibOf = (records: number): number => Math.round((records * RECORD_BYTES) / MIB);
  console.log(
    broker.log.split("\n").find((line) => line.includes("memory limit")) ?? "default sizes",
  );
  console.log(
    `peak ${Math.round(peakMib)} of ${values.limit} MiB; ${mibOf(counts.written)} MiB written, ${mibOf(counts.read)} MiB read, ${counts.failures} failures`,
  );
  return peakMib < values.limit && counts.failures === 0 && counts.written > 0 ? 0 : 1;
}

await runIsolated("memory", main);
