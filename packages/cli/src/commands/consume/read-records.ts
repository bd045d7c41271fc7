// Reads topics for `millrace consume`, up to where it is to stop, and reports what it waits for.

import {
  Consumer,
  type ConsumerBatch,
  type ConsumerRecord,
  ownListener,
} from "@millrace/client-consumer";
import type { ClusterClient } from "@millrace/client-core";
import { replacedTopicText } from "@millrace/client-core";
import { isMillraceError } from "@millrace/protocol";
import { usageError } from "../../cli-error.js";
import type { CommandContext } from "../../context.js";
import type { StartPosition } from "../../parse.js";
import type { Obstacle, Waiting } from "../../terminal/waiting.js";
import { RecordDecoding } from "./record-decoding.js";
import type { RecordSink } from "./record-printer.js";

export interface ReadOptions {
  readonly from?: StartPosition;
  readonly group?: string;
  readonly queue?: boolean;
  readonly partition?: readonly number[];
  readonly isolation?: "committed" | "uncommitted";
  readonly max?: number;
  readonly untilEnd?: boolean;
  /** In milliseconds since 1970. It implies `untilEnd`. */
  readonly until?: number;
  readonly acceptUnconfirmedEnd?: boolean;
  readonly skipCorrupt?: boolean;
  readonly raw?: boolean;
  readonly replays?: boolean;
}

export interface ReadRequest {
  readonly topics: readonly string[];
  readonly options: ReadOptions;
  /** The stored bytes of the only keys to read. */
  readonly keys?: readonly Uint8Array[] | undefined;
  readonly sink: RecordSink;
  readonly waiting: Waiting;
  /** Gets the number of a batch's records that were left out. */
  readonly onBatch: (skipped?: number) => void;
}

/** Any later offset may have a record of a range of time. A group stops early, because its commit would skip the others. */
export const isRange = (
  options: ReadOptions,
): options is ReadOptions & { readonly until: number } =>
  options.until !== undefined && options.group === undefined;

/** At most `max` of the included records; without it all of them. */
class RecordQuota {
  #left: number;
  readonly #includes: (record: ConsumerRecord) => boolean;

  constructor(includes: (record: ConsumerRecord) => boolean, max = Number.POSITIVE_INFINITY) {
    this.#includes = includes;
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
      if (this.#includes(record)) {
        this.#left -= 1;
        yield record;
      }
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
  decoding: RecordDecoding | undefined,
  { onBatch, options, sink }: ReadRequest,
): Promise<void> {
  const { signal } = context;
  const { from, until: untilMs } = options;
  const fromMs = typeof from === "object" && "timestamp" in from ? Number(from.timestamp) : -1;
  const quota = new RecordQuota(
    ({ timestamp }) => !isRange(options) || (timestamp >= fromMs && timestamp < options.until),
    options.max,
  );
  const end = options.untilEnd ? "end" : undefined;
  const until = untilMs === undefined || isRange(options) ? end : { timestamp: untilMs };
  let tellsOfReplays = options.group === undefined && options.replays !== true;
  for await (const batch of consumer.batches({ signal, until })) {
    const records = [...quota.take(batch)];
    if (tellsOfReplays && records.length < batch.recordCount && batch.skipsReplays()) {
      tellsOfReplays = false;
      context.terminal.note(
        "Dead letters that were replayed for one group are left out; --replays includes them.",
      );
    }
    await sink.write((await decoding?.decode(records)) ?? records);
    const written = records.at(-1)?.offset ?? -1;
    onBatch(batch.recordCount - records.length);
    if (quota.isUsedUp) {
      // The loop ends before it asks for more, which would say that the batch is processed.
      if (options.group !== undefined && written >= 0) {
        await consumer.commit([
          { topic: batch.topic, partition: batch.partition, offset: written + 1 },
        ]);
      }
      break;
    }
  }
  signal.throwIfAborted();
}

async function checkPartitions(
  { signal, terminal }: CommandContext,
  client: ClusterClient,
  topic: string,
  options: ReadOptions,
): Promise<void> {
  const lookUp = (): ReturnType<typeof client.metadata.topic> =>
    client.metadata.topic(topic, { signal });
  // A broker that has been replaced closes its connections every few seconds.
  const { isReplaced, partitions } = await lookUp().catch((error: unknown) =>
    isMillraceError(error) && error.code === "NETWORK_EXCEPTION" ? lookUp() : Promise.reject(error),
  );
  if (isReplaced === true) {
    terminal.note(`Warning: ${replacedTopicText(topic)}.`);
  }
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
  const { options, topics, waiting } = request;
  const { signal, terminal } = context;
  // Told now, also when nothing would ever arrive.
  for (const topic of topics) {
    await checkPartitions(context, client, topic, options);
  }
  const { group, isolation, partition: chosen, skipCorrupt } = options;
  const from = options.from ?? (options.untilEnd && group === undefined ? "earliest" : undefined);
  const what =
    chosen === undefined
      ? { topics }
      : {
          partitions: topics.flatMap((topic) => chosen.map((partition) => ({ topic, partition }))),
        };
  const onCorrupt = skipCorrupt ? "skip" : "fail";
  // Without a group the command inspects the topic, and shows all that it holds.
  const onExpired = group === undefined ? "deliver" : "skip";
  await using consumer = new Consumer({
    client,
    ...what,
    ...(request.keys && { keys: request.keys }),
    from,
    isolation,
    onCorrupt,
    onExpired,
    onUnconfirmedEnd: options.acceptUnconfirmedEnd ? "accept" : "fail",
    onReplay: options.replays ? "deliver" : "skip",
    group,
  });
  consumer.on(
    "gap",
    ownListener(({ message }) => terminal.note(terminal.noteColors.yellow(message))),
  );
  waiting.watch(() => obstacleOf(consumer));
  // Looking up where to begin waits for the leaders, without end.
  const leave = (): void => void consumer.close();
  signal.addEventListener("abort", leave, { once: true });
  await consumer.ready();
  signal.removeEventListener("abort", leave);
  signal.throwIfAborted();
  if (from === undefined && group === undefined && terminal.isTerminal) {
    const hint = "Waiting for new records; --from earliest shows those that are there.";
    terminal.note(terminal.noteColors.dim(hint));
  }
  const decoding = options.raw ? undefined : new RecordDecoding(context, client);
  await readInto(context, consumer, decoding, request);
  // The record that ends the command may be the first after a wait.
  waiting.look();
}
