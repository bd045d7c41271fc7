// A sample is the data directories that a release wrote, with the facts that it read from them.
// NAME.json holds the facts, and NAME.data.br the files, as Brotli-compressed JSON.

import { readFileSync, writeFileSync } from "node:fs";
import { brotliCompressSync, brotliDecompressSync } from "node:zlib";
import { type Code, DATA_DIRECTORY, type Files, SampleCluster } from "./sample-cluster.js";
import { sendIdempotentBatch, writeContent, writeThroughJournal } from "./sample-content.js";
import { covers, readFacts, type Scope } from "./sample-facts.js";
import { demandHoldData } from "./sample-holds.js";
import { demandIndexFile } from "./sample-keys.js";
import { demandCheckpoints } from "./sample-priorities.js";
import { demandScheduleIndex } from "./sample-unfinished.js";

export interface SamplePlan {
  readonly brokers: number;
  readonly scope: Scope;
  readonly ending: "stopped" | "killed";
}

export interface Sample extends SamplePlan {
  readonly producerId: number;
  readonly facts: object;
  readonly directories: readonly Files[];
}

/** Removes the last batch that the journal holds from the logs' own files, as a power cut may. */
function leaveToJournal(files: Files): void {
  const bytesOf = (path: string): Buffer => Buffer.from(files[path] ?? "", "base64");
  const paths = Object.keys(files);
  const journal = Buffer.concat(
    paths.filter((path) => /^\/data\/[^/]*journal[^/]*$/.test(path)).map(bytesOf),
  );
  const logs = paths.filter(
    (path) => path.startsWith(`${DATA_DIRECTORY}/journaled-`) && path.endsWith(".log"),
  );
  // Each of these logs has five batches of equal size.
  const held = logs.filter((path) =>
    journal.includes(bytesOf(path).subarray(-bytesOf(path).length / 5)),
  );
  if (held.length === 0) {
    throw new Error("cannot write the sample: the commit journal holds none of its batches");
  }
  for (const path of held) {
    files[path] = bytesOf(path)
      .subarray(0, -bytesOf(path).length / 5)
      .toString("base64");
  }
}

/** Returns the brokers that write a sample, or read it. Holds show only after a pass of retention. */
export function clusterFor(code: Code, { brokers, scope }: SamplePlan): SampleCluster {
  const config = covers(scope, "steps") ? { "log.retention.check.interval.ms": "5000" } : {};
  return new SampleCluster(code, brokers, config);
}

export function writeSample(code: Code, plan: SamplePlan): Promise<Sample> {
  const { brokers, ending, scope } = plan;
  const cluster = clusterFor(code, plan);
  return cluster.simulation.run(async () => {
    await cluster.start();
    await cluster.clientRuntime.clock.sleep(5000);
    await writeContent(cluster, scope);
    const { producerId } = await sendIdempotentBatch(cluster, scope);
    await cluster.clientRuntime.clock.sleep(10_000);
    await writeThroughJournal(cluster, scope);
    const facts = await readFacts(cluster, scope);
    if (ending === "stopped") {
      await cluster.stop();
    }
    const directories = await cluster.takeFiles();
    if (ending === "killed" && brokers === 1) {
      directories.forEach(leaveToJournal);
    }
    if (covers(scope, "keys")) {
      directories.forEach(demandIndexFile);
    }
    if (covers(scope, "priorities")) {
      directories.forEach(demandCheckpoints);
    }
    if (covers(scope, "unfinished")) {
      directories.forEach(demandScheduleIndex);
    }
    if (covers(scope, "steps")) {
      demandHoldData(directories);
    }
    return { ...plan, producerId, facts, directories };
  });
}

/** @param path without its ending */
export function saveSample(path: string, { directories, ...rest }: Sample): void {
  writeFileSync(`${path}.json`, `${JSON.stringify(rest, null, 2)}\n`);
  writeFileSync(`${path}.data.br`, brotliCompressSync(JSON.stringify(directories)));
}

/** @param path without its ending */
export function loadSample(path: string): Sample {
  const directories: unknown = JSON.parse(
    brotliDecompressSync(readFileSync(`${path}.data.br`)).toString(),
  );
  return { ...JSON.parse(readFileSync(`${path}.json`, "utf8")), directories };
}
