// Writes delayed jobs and schedules straight into the schedule of stopped brokers, which is far quicker than sending them.

import { randomFillSync } from "node:crypto";
import {
  delayedJobId,
  ENVELOPE_KEY_BYTES,
  type Envelope,
  encodeEnvelope,
  JOB_TOKEN_HEADER,
  partitionForKey,
  RecordBatchBuilder,
  SCHEDULED_TOPIC,
  sentKey,
  tokenOf,
} from "@millrace/protocol";
import { silentLogger } from "@millrace/runtime";
import { createNodeRuntime } from "@millrace/runtime/node";
import { type Log, LogManager } from "@millrace/storage";

const PARTITIONS = 4;
const BATCH_RECORDS = 500;
const BATCHES_PER_FLUSH = 100;

const flushed = (log: Log): Promise<unknown> =>
  new Promise((resolve, failed) =>
    log.awaitFlush(log.logEndOffset - 1, { flushed: resolve, failed }),
  );

/** @param envelopeOf one without a label goes to the first partition, as those of one queue share one */
export async function storeEnvelopes(
  directories: readonly string[],
  count: number,
  envelopeOf: (index: number) => Envelope,
): Promise<void> {
  const runtime = { ...createNodeRuntime(), logger: silentLogger };
  const managers = await Promise.all(directories.map((path) => LogManager.open({ runtime, path })));
  const pending = Array.from({ length: PARTITIONS }, (): Envelope[] => []);
  let batchCount = 0;
  const append = async (partition: number): Promise<void> => {
    const envelopes = pending[partition]?.splice(0) ?? [];
    const keys = randomFillSync(new Uint8Array(ENVELOPE_KEY_BYTES * envelopes.length));
    const builder = new RecordBatchBuilder();
    const timestamp = Date.now();
    for (const [at, envelope] of envelopes.entries()) {
      const key = sentKey(keys.subarray(at * ENVELOPE_KEY_BYTES, (at + 1) * ENVELOPE_KEY_BYTES));
      const value = delayedJobId({ partition, token: tokenOf(key) });
      const headers = envelope.label?.kind === "schedule" ? [] : [{ key: JOB_TOKEN_HEADER, value }];
      builder.append({ key, value: encodeEnvelope(envelope), headers, timestamp });
    }
    const batch = builder.build({ compute: runtime.compute });
    const logs = managers.map((manager) => manager.getLog(SCHEDULED_TOPIC, partition) as Log);
    const leaderEpoch = Math.max(0, ...logs.map(({ latestEpoch }) => latestEpoch));
    for (const log of logs) {
      const outcome = log.append(batch.slice(), { leaderEpoch });
      if (!outcome.ok) {
        throw new Error(outcome.message);
      }
    }
    if (++batchCount % BATCHES_PER_FLUSH === 0) {
      await Promise.all(logs.map(flushed));
    }
  };
  for (let index = 0; index < count; index++) {
    const envelope = envelopeOf(index);
    const name = envelope.label && Buffer.from(envelope.label.name);
    const partition = name === undefined ? 0 : partitionForKey(name, PARTITIONS);
    if (pending[partition]?.push(envelope) === BATCH_RECORDS) {
      await append(partition);
    }
  }
  for (const [partition, { length }] of pending.entries()) {
    if (length > 0) {
      await append(partition);
    }
  }
  await Promise.all(managers.map((manager) => manager.close()));
}
