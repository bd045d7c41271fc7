// The counter-figure to failovers: brokers under as much load as they can take must not take each other for dead. What happened is
// read from the metadata log afterwards, so nothing is missed between two looks.

import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { decodeMetadataRecord, METADATA_TOPIC, readAll } from "@millrace/controller";
import { storedRecords } from "@millrace/coordinator";
import { createNodeRuntime } from "@millrace/runtime/node";
import { LogManager } from "@millrace/storage";
import { Loops } from "../rig/loops.js";
import type { Rig } from "../rig/rig.js";

const topic = "calm";
const PARTITIONS = 6;
const RECORD_BYTES = 1024;
/** Records of one producer on their way: more than the brokers can take at once. */
const WINDOW = 4_000;
const PRODUCERS = 2;
/** Leaders are spread, caches are warm. */
const SETTLING_MS = 10_000;

/** So that ten minutes at full speed fit on a disk. */
export const calmArguments: readonly string[] = ["--set", "log.retention.check.interval.ms=5000"];

export interface Calm {
  readonly seconds: number;
  readonly records: number;
  readonly megabytesPerSecond: number;
  /** Of a node that decides the metadata. */
  readonly controllerElections: number;
  /** Of leaders of partitions. */
  readonly elections: number;
  readonly fencings: number;
  readonly isrChanges: number;
  readonly errors: readonly string[];
}

export async function stayCalm(
  { client, cluster, directory }: Rig,
  seconds: number,
): Promise<Calm> {
  await client.admin().createTopic(topic, {
    partitions: PARTITIONS,
    replicationFactor: 3,
    config: {
      "retention.bytes": 128 * 1024 * 1024,
      "segment.bytes": 64 * 1024 * 1024,
      "file.delete.delay.ms": 1_000,
    },
  });
  const load = new Loops();
  const value = new Uint8Array(RECORD_BYTES).fill(120);
  const errors: string[] = [];
  let acknowledged = 0;
  for (const producer of Array.from({ length: PRODUCERS }, () =>
    client.producer({ acks: "all" }),
  )) {
    for (let caller = 0; caller < WINDOW; caller++) {
      load.repeat(() =>
        producer.send({ topic, partition: caller % PARTITIONS, value }).then(
          () => acknowledged++,
          (error: unknown) => errors.push(String(error)),
        ),
      );
    }
  }
  await sleep(SETTLING_MS);
  const fromOffset = (await client.admin().quorum.describe()).endOffset;
  const before = acknowledged;
  const startedAtMs = performance.now();
  await sleep(seconds * 1000);
  const tookSeconds = (performance.now() - startedAtMs) / 1000;
  const records = acknowledged - before;
  const toOffset = (await client.admin().quorum.describe()).endOffset;
  await load.stop();
  await cluster.killAll();
  return {
    seconds: Math.round(tookSeconds),
    records,
    megabytesPerSecond: Math.round((records * RECORD_BYTES) / 1_000_000 / tookSeconds),
    ...(await changes(join(directory, "broker-1"), { fromOffset, toOffset })),
    errors,
  };
}

type Changes = Pick<Calm, "controllerElections" | "elections" | "fencings" | "isrChanges">;

/** What a broker's copy of the metadata log says about a time. */
async function changes(
  path: string,
  { fromOffset, toOffset }: { readonly fromOffset: number; readonly toOffset: number },
): Promise<Changes> {
  const runtime = createNodeRuntime();
  const logs = await LogManager.open({ runtime, path });
  const epochs = new Map<string, number>();
  const found = { controllerElections: 0, elections: 0, fencings: 0, isrChanges: 0 };
  try {
    const log = logs.getLog(METADATA_TOPIC, 0);
    if (log === undefined || log.logEndOffset < toOffset) {
      throw new Error(`${path} does not have the metadata up to ${toOffset}`);
    }
    for await (const bytes of readAll(log, 0)) {
      for (const { place, value } of storedRecords(bytes, runtime.compute)) {
        const { kind, body } = decodeMetadataRecord(value ?? new Uint8Array(0));
        const isCounted = place.offset >= fromOffset && place.offset < toOffset ? 1 : 0;
        if (kind === "newLeader") {
          found.controllerElections += isCounted;
        } else if (kind === "brokerRegistrationChange") {
          found.fencings += body.isFenced ? isCounted : 0;
        } else if (kind === "partitionChange") {
          const key = `${body.topicId} ${body.partition}`;
          const isElection = (epochs.get(key) ?? 0) < body.leaderEpoch;
          epochs.set(key, body.leaderEpoch);
          found.elections += isElection ? isCounted : 0;
          found.isrChanges += isElection ? 0 : isCounted;
        }
      }
    }
    return found;
  } finally {
    await logs.close();
  }
}
