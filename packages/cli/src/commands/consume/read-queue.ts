// `millrace consume --queue`: takes records as a worker of a queue, and accepts each once it is
// written.

import { Admin } from "@millrace/client-admin";
import { Consumer, QueueConsumer } from "@millrace/client-consumer";
import type { ClusterClient } from "@millrace/client-core";
import { usageError } from "../../cli-error.js";
import type { CommandContext } from "../../context.js";
import { obstacleOf, type ReadRequest } from "./read-records.js";
import { RecordDecoding } from "./record-decoding.js";

const DRAINED_CHECK_MS = 200;

export async function readQueue(
  context: CommandContext,
  client: ClusterClient,
  { onBatch, options, sink, topics, waiting }: ReadRequest,
): Promise<void> {
  const { from, group, isolation, max = Number.POSITIVE_INFINITY } = options;
  if (group === undefined) {
    throw usageError("--queue needs --group NAME, the name of the queue.");
  }
  if (typeof from === "object" && !("timestamp" in from)) {
    throw usageError("--from: a queue starts at earliest, latest or a time.");
  }
  await using worker = new QueueConsumer({
    client,
    mode: "queue",
    group,
    topics,
    from,
    isolation,
  });
  const onUnconfirmedEnd = options.acceptUnconfirmedEnd ? "accept" : "fail";
  await using tail = new Consumer({ client, topics, from: "latest", isolation, onUnconfirmedEnd });
  waiting.watch(() => obstacleOf(worker) ?? obstacleOf(tail));
  const done = new AbortController();
  const signal = AbortSignal.any([context.signal, done.signal]);
  const watching = options.untilEnd
    ? untilDrained(client, { group, tail, topics, worker }, signal).finally(() => done.abort())
    : undefined;
  // Its failure is reported below, unless the loop ends for a reason of its own.
  watching?.catch(() => undefined);
  const decoding = options.raw ? undefined : new RecordDecoding(context, client);
  let count = 0;
  try {
    for await (const record of worker.records({ signal })) {
      await sink.write((await decoding?.decode([record])) ?? [record]);
      onBatch();
      if (++count >= max) {
        await record.accept();
        return;
      }
    }
    context.signal.throwIfAborted();
    await watching;
  } finally {
    done.abort();
  }
}

interface Draining {
  readonly group: string;
  readonly topics: readonly string[];
  readonly worker: QueueConsumer;
  /** A reader that begins where the readable records end. */
  readonly tail: Consumer;
}

/** Resolves when no record of the topics waits for a worker. */
async function untilDrained(
  client: ClusterClient,
  { group, tail, topics, worker }: Draining,
  signal: AbortSignal,
): Promise<void> {
  const admin = new Admin({ client });
  await worker.ready();
  for await (const _ of tail.batches({ until: "end", signal })) {
    // A queue counts the records behind an open transaction only after its end, for which this waits.
  }
  for (;;) {
    const partitions = await admin.describeQueue(group, { signal });
    // A record that is locked may be on its way to this worker, so it is waited for too.
    if (
      partitions.every((each) => !topics.includes(each.topic) || each.waiting + each.running === 0)
    ) {
      return;
    }
    await client.runtime.clock.sleep(DRAINED_CHECK_MS, signal);
  }
}
