// The rows of handlers and loops.

import type { Millrace, RecordContext, RunOptions } from "millrace";
import type { Row } from "../table.js";
import { type Cells, excuse, ofCommit, ofRebalance, rowOf } from "./columns.js";
import {
  bodyExcuses,
  committingCells,
  groupHandlerCells,
  handlerCells,
  polled,
  type Read,
  type Reading,
  type ReadOptions,
  sharedCells,
} from "./reader-cells.js";

type Open<Reader> = (
  on: Parameters<Read>[0],
  options?: ReadOptions["group"],
) => Reading["reader"] & Reader;
interface Runner {
  run(
    handler: (record: unknown, context: RecordContext) => unknown,
    options: RunOptions,
  ): Promise<void>;
}
interface ListRunner {
  runBatches(handler: Parameters<Runner["run"]>[0], options: object): Promise<void>;
}
type OpenConsumer = Open<Runner & ListRunner & AsyncIterable<unknown>>;

const member = { group: "billing", from: "earliest" } as const;
const worker = { ...member, mode: "queue" } as const;
const typed = ({ client, sdk }: Parameters<Read>[0]) =>
  client.topic("orders", { value: sdk.json() });

const group: OpenConsumer = ({ client }, options) =>
  client.consumer({ ...member, ...options, topics: "orders" });
const typedGroup: OpenConsumer = (on, options) => typed(on).consumer({ ...member, ...options });
const queue: OpenConsumer = ({ client }) => client.consumer({ ...worker, topics: "orders" });
const typedQueue: OpenConsumer = (on) => typed(on).consumer(worker);
const alone: OpenConsumer = ({ client }) => client.consumer({ topics: "orders", from: "earliest" });

const running =
  (open: Open<Runner>, fixed: RunOptions = {}): Read =>
  (on, handle, { concurrency = 1, group: options } = {}) => {
    const reader = open(on, options);
    return {
      reader,
      ended: reader.run((_, context) => handle(context), { ...fixed, concurrency }),
    };
  };

const looping =
  <Reader>(open: Open<Reader>, iterate: (reader: Reader) => AsyncIterable<unknown>): Read =>
  (on, handle) => {
    const reader = open(on);
    const loop = async (): Promise<void> => {
      for await (const _ of iterate(reader)) {
        await (handle as () => unknown)();
      }
    };
    return { reader, ended: loop() };
  };

const itself = <T>(reader: T): T => reader;

type ReaderRow = Row & { readonly read: Read };

const readerRow = (
  covers: string[],
  read: Read,
  cellsOf: (read: Read) => Cells,
  excuses: Cells = {},
): ReaderRow => ({ ...rowOf(covers, { ...cellsOf(read), ...excuses }), read });

const ofGroup = (covers: string[], open: Open<Runner>, options: RunOptions = {}): ReaderRow =>
  readerRow(covers, running(open, { ...options, orderBy: "key" }), groupHandlerCells);
const ofQueue = (covers: string[], open: Open<Runner>): ReaderRow =>
  readerRow(
    covers,
    running(open),
    handlerCells,
    excuse(ofRebalance, "A job stays with its worker when others join."),
  );
const ofLoop = (covers: string[], read: Read): ReaderRow =>
  readerRow(covers, read, committingCells, bodyExcuses);
const ofUncommitted = (covers: string[], read: Read): ReaderRow =>
  readerRow(covers, read, sharedCells, {
    ...bodyExcuses,
    ...excuse(ofCommit, "This loop commits nothing."),
  });

const ofLists = (covers: string[], open: Open<ListRunner>): ReaderRow => {
  const read: Read = (on, handle, { concurrency = 1, group: options } = {}) => {
    const reader = open(on, options);
    const ended = reader.runBatches((_, context) => handle(context), { concurrency, lingerMs: 0 });
    return { reader, ended };
  };
  return readerRow(covers, read, groupHandlerCells, { tick: "A list's records come in one call." });
};

async function* watchNewKey(client: Millrace): AsyncGenerator<unknown> {
  const config = { "key.index": "true", "retention.ms": "-1" };
  await client.admin().createTopic("accounts", { config });
  const account = client.key("accounts", "acct-17");
  await account.append({ value: "opened" }, { expect: "none" });
  yield* account.watch();
}

export const readerRows: Record<string, ReaderRow> = {
  "a group's run": ofGroup(["Consumer.run", "Consumer.close", "Millrace.close"], group),
  "a transactional run": ofGroup(["Consumer.run"], group, { transactional: true }),
  "a typed run": ofGroup(["TypedConsumer.run", "TypedConsumer.close"], typedGroup),
  runBatches: ofLists(["Consumer.runBatches"], group),
  "a typed runBatches": ofLists(["TypedConsumer.runBatches"], typedGroup),
  "a run in queue mode": ofQueue(["QueueConsumer.run", "QueueConsumer.close"], queue),
  "a typed run in queue mode": ofQueue(
    ["TypedQueueConsumer.run", "TypedQueueConsumer.close"],
    typedQueue,
  ),
  "a defined queue's worker": ofQueue(
    ["JobWorker.run", "JobWorker.close", "Queue.work"],
    ({ client, sdk }) => client.queue(sdk.defineQueue("orders")).worker(),
  ),
  "a group's loop": ofLoop(["Consumer.records"], looping(group, itself)),
  "a typed loop": ofLoop(["TypedConsumer.records"], looping(typedGroup, itself)),
  "a typed loop over batches": ofLoop(
    ["Consumer.batches", "TypedConsumer.batches"],
    looping(
      (on) => typed(on).consumer(member),
      (consumer) => consumer.batches(),
    ),
  ),
  "the code between two polls": ofLoop(
    ["Consumer.poll", "TypedConsumer.poll"],
    looping(({ client }) => client.consumer({ ...member, topics: "orders" }), polled),
  ),
  "a queue's loop": ofLoop(["QueueConsumer.records"], looping(queue, itself)),
  "a typed queue's loop": ofLoop(["TypedQueueConsumer.records"], looping(typedQueue, itself)),
  "a key's watch": ofUncommitted(
    ["KeyLog.watch"],
    looping(({ client }) => client, watchNewKey),
  ),
  "a loop without a group": ofUncommitted(["Consumer.records"], looping(alone, itself)),
  "a table's changes": ofUncommitted(
    ["Table.changes", "Table.close"],
    looping(
      ({ client }) => client.table("orders"),
      (table) => table.changes(),
    ),
  ),
};
