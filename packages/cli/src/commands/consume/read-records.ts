// Reads a topic for `millrace consume`, up to where it is to stop, and reports what it waits for.

import { Consumer, type ConsumerBatch, type ConsumerRecord } from "@millrace/client-consumer";
import type { ClusterClient } from "@millrace/client-core";
import { usageError } from "../../cli-error.js";
import type { CommandContext } from "../../context.js";
import type { StartPosition } from "../../parse.js";
import type { Obstacle, Waiting } from "../../terminal/waiting.js";
import { EndOfLog } from "./end-of-log.js";
import { RecordDecoding } from "./record-decoding.js";
import type { RecordSink } from "./record-printer.js";

export interface ReadOptions {
  readonly from: StartPosition;
  readonly group?: string;
  readonly queue?: boolean;
  readonly partition?: readonly number[];
  readonly isolation?: "committed" | "uncommitted";
  readonly max?: number;
  readonly untilEnd?: boolean;
  readonly skipCorrupt?: boolean;
  readonly raw?: boolean;
}

export interface ReadRequest {
  readonly topic: string;
  readonly options: ReadOptions;
  readonly sink: RecordSink;
  readonly waiting: Waiting;
  readonly onBatch: () => void;
}

/**
 * A range without records (a repaired or compacted one) moves positions though no batch arrives.
 */
const POSITION_CHECK_MS = 200;

/** At most `max` records; without it all of them. */
class RecordQuota {
  #left: number;

  constructor(max = Number.POSITIVE_INFINITY) {
    this.#left = max;
  }

  get isUsedUp(): boolean {
    return this.#left <= 0;
  }

  *take(batch: ConsumerBatch): Generator<ConsumerRecord, void, undefined> {
    for (const record of batch) {
      if (this.isUsedUp) {
        return;
      }
      this.#left -= 1;
      yield record;
    }
  }
}

/** Returns the reason why partitions cannot be read; most often they share one. */
export function obstacleOf(consumer: Pick<Consumer, "health">): Obstacle | undefined {
  const { partitions, stalledMs } = consumer.health();
  const stalled = partitions.filter((entry) => entry.state === "stalled");
  const reasons = new Set(stalled.map(({ reason }) => reason));
  return stalled[0] && { code: stalled[0].code, reason: [...reasons].join("; "), forMs: stalledMs };
}

async function readInto(
  context: CommandContext,
  consumer: Consumer,
  {
    decoding,
    end,
    request,
  }: {
    readonly decoding: RecordDecoding | undefined;
    readonly end: EndOfLog | undefined;
    readonly request: ReadRequest;
  },
): Promise<void> {
  const { onBatch, options, sink, topic } = request;
  const quota = new RecordQuota(options.max);
  const done = new AbortController();
  const isEndReached = (): boolean => {
    for (const { partition, offset } of consumer.positions()) {
      end?.passed(partition, offset);
    }
    return end?.isReached === true;
  };
  if (isEndReached()) {
    return;
  }
  const check = (): void => void (isEndReached() && done.abort());
  const timer = end === undefined ? undefined : setInterval(check, POSITION_CHECK_MS);
  const signal = AbortSignal.any([context.signal, done.signal]);
  try {
    for await (const batch of consumer.batches({ signal })) {
      const records = [...quota.take(batch)];
      await sink.write((await decoding?.decode(records)) ?? records);
      const written = records.at(-1)?.offset ?? -1;
      onBatch();
      end?.passed(batch.partition, batch.lastOffset + 1);
      if (quota.isUsedUp || end?.isReached) {
        const { partition } = batch;
        // The loop ends before it asks for more, which would say that the batch is processed.
        await (options.group !== undefined &&
          written >= 0 &&
          consumer.commit([{ topic, partition, offset: written + 1 }]));
        break;
      }
    }
  } finally {
    clearInterval(timer);
  }
  context.signal.throwIfAborted();
}

async function checkPartitions(
  { signal }: CommandContext,
  client: ClusterClient,
  { options, topic }: ReadRequest,
): Promise<void> {
  const { partitions } = await client.metadata.topic(topic, { signal });
  const missing = options.partition?.find((partition) => partition >= partitions.length);
  if (missing !== undefined) {
    throw usageError(
      `Topic ${topic} has no partition ${missing}; it has ${partitions.length}, from 0 to ${partitions.length - 1}.`,
    );
  }
}

/** Resolves at the end that was asked for; without one, only an error or Ctrl-C ends it. */
export async function readRecords(
  context: CommandContext,
  client: ClusterClient,
  request: ReadRequest,
): Promise<void> {
  const { options, topic, waiting } = request;
  const { signal, terminal } = context;
  // Told now, also when nothing would ever arrive.
  await checkPartitions(context, client, request);
  const { from, group, isolation, partition: chosen, skipCorrupt } = options;
  const what =
    chosen === undefined
      ? { topics: topic }
      : { partitions: chosen.map((partition) => ({ topic, partition })) };
  const onCorrupt = skipCorrupt ? "skip" : "fail";
  // Without a group the command inspects the topic, and shows all that it holds.
  const onExpired = group === undefined ? "deliver" : "skip";
  await using consumer = new Consumer({
    client,
    ...what,
    from,
    isolation,
    onCorrupt,
    onExpired,
    group,
  });
  consumer.on("gap", ({ message }) => terminal.note(terminal.noteColors.yellow(message)));
  waiting.watch(() => obstacleOf(consumer));
  // Looking up where to begin and to end waits for the leaders, without end.
  const leave = (): void => void consumer.close();
  signal.addEventListener("abort", leave, { once: true });
  await consumer.ready();
  const ends = options.untilEnd
    ? await client.retry(() => consumer.endOffsets(), { signal })
    : undefined;
  const end = ends && new EndOfLog(ends.map(({ offset, partition }) => [partition, offset]));
  signal.removeEventListener("abort", leave);
  signal.throwIfAborted();
  if (from === "latest" && group === undefined && terminal.isTerminal && !options.untilEnd) {
    const hint = "Waiting for new records; --from earliest shows those that are there.";
    terminal.note(terminal.noteColors.dim(hint));
  }
  const decoding = options.raw ? undefined : new RecordDecoding(context, client);
  await readInto(context, consumer, { decoding, end, request });
  // The record that ends the command may be the first after a wait.
  waiting.look();
}
