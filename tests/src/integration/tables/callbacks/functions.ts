// The rows of all other functions, sinks and codecs.

import { Writable } from "node:stream";
import type { Millrace, Serde, Tracing } from "millrace";
import { avro } from "millrace/avro";
import { Site } from "../../../harnesses/sim/site.js";
import type { Check, Row } from "../table.js";
import {
  type Cells,
  excuse,
  ofAttempts,
  ofCommit,
  ofShutdown,
  rowOf,
  withoutSignal,
} from "./columns.js";
import { check, never, outcomeOf, type Program } from "./program.js";
import {
  bodyExcuses,
  committingCells,
  handlerCells,
  type Read,
  sharedCells,
} from "./reader-cells.js";

/** Makes the SDK call `callback`, for one user or for each of `users` at once. */
type Use = (program: Program, callback: () => unknown) => Promise<unknown>;

const users = ["ada", "bo", "cy"];
const group = { group: "billing", topics: "orders", from: "earliest" } as const;
const invoice = { topic: "invoices", value: "paid" };
const ignore = (): void => {};
const fail = (): never => {
  throw new Error("a bug");
};

const forEachUser = ({ user }: Program, call: () => Promise<unknown>): Promise<unknown> =>
  Promise.all(users.map((name) => user.run(name, call)));

/** Calls the callback, and returns the value. */
const after = <T>(callback: () => unknown, value: T): T => {
  callback();
  return value;
};
const codecOf = (serialize: () => unknown, deserialize: () => unknown): Serde<unknown> => ({
  serialize: () => after(serialize, "1"),
  deserialize: () => after(deserialize, 1),
});
const refusing = ({ sdk }: Pick<Program, "sdk">): Serde<unknown> =>
  codecOf(ignore, () => sdk.json().deserialize(Buffer.from("{")));

const traced = (program: Program, methods: Partial<Tracing>): Millrace =>
  program.client({
    tracing: {
      traceSend: (records, send) => send(records),
      traceAttempt: async (_, work) => await work(),
      ...methods,
    },
  });
const tracingSends = (program: Program, callback: () => unknown): Millrace =>
  traced(program, {
    async traceSend(records, send) {
      await callback();
      return await send(records);
    },
  });

async function createStock({ shop }: Program): Promise<string> {
  await shop.site.admin.createTopic("stock", {
    config: { "cleanup.policy": "compact", "key.index": "true" },
  });
  return "stock";
}

/** Starts the reader paused, and lets another user's request wake it. */
async function wokenByOther(
  program: Program,
  reader: { pause(): void; resume(): void },
  run: Promise<void>,
): Promise<void> {
  void outcomeOf(run);
  reader.pause();
  await program.sleep(5_000);
  program.user.run("another", () => reader.resume());
}

const contextOf = (use: Use, expected: string[]): Check =>
  check(expected, async (program) => {
    const seen = new Set<unknown>();
    void outcomeOf(
      program.user.run("ada", () => use(program, () => void seen.add(program.user.getStore()))),
    );
    await program.shop.sleep(10_000);
    return [...seen].sort();
  });

const noHandler: Cells = { ...withoutSignal, tick: "Only a run's handlers start together." };
const withoutRecord: Cells = {
  ...noHandler,
  ...excuse([...ofCommit, ...ofAttempts], "It has no record that could be committed or retried."),
};

/** For a function that a shutdown does not count as running work. */
const noWork = (reason: string): Cells => ({
  ...withoutRecord,
  ...excuse([...ofShutdown, "shortened"], reason),
});

/** A function whose result the SDK does not wait for. */
function unawaited(covers: string[], use: Use, callers = ["ada"]): Row {
  const sentence = "The SDK does not await it.";
  const context = contextOf(use, callers);
  return rowOf(covers, { ...noWork(sentence), context, hang: sentence, ownCaller: sentence });
}

function awaited(
  covers: string[],
  name: string,
  use: Use,
  { callers = ["ada"], ...cells }: Cells & { callers?: string[] },
): Row {
  const hang = check({ isNamed: true }, async (program) => {
    void outcomeOf(use(program, never));
    await program.shop.sleep(20_000);
    return { isNamed: program.countWarnings(name) > 0 };
  });
  const ownCaller = "A wait for itself is a hang, which the log names.";
  return rowOf(covers, { ownCaller, ...cells, context: contextOf(use, callers), hang });
}

const partOfWrite: Cells & { callers: string[] } = {
  ...noWork("It is part of a write, which a shutdown finishes after all users' work."),
  callers: users,
};

/** The listener begins before the shutdown or in it, and then needs the client. */
const listenerCells = (name: "onAssigned" | "onRevoked" | "onLost"): Cells => ({
  ...noWork("A listener opens no reader during a shutdown, and waits as its member's commit does."),
  calls: check(["send", "transaction"], async (program) => {
    const client = program.client();
    const listener = async (): Promise<void> => {
      void client.close();
      await program.sleep(500);
      await client.producer().send({ ...invoice, value: "send" });
      await client.transaction((tx) => tx.send({ ...invoice, value: "transaction" }));
    };
    const consumer = client.consumer({ ...group, [name]: listener, rebalanceTimeoutMs: 500 });
    // A handler that outlasts the rebalance loses its partition.
    const handle = (): unknown => {
      void consumer.close();
      return name === "onLost" && program.sleep(2_000);
    };
    void outcomeOf(consumer.run(handle));
    await program.shop.sleep(20_000);
    return (await program.shop.site.records("invoices")).map(({ value }) => value);
  }),
});

const nestedUpdates = check(
  {
    ownRow: "hangs",
    opposite: ["hangs", "hangs"],
    warnings: 3,
    unawaited: ["ok", "ok"],
    behindSlow: ["ok", "ok"],
  },
  async (program) => {
    const stock = program.client().table<number>(await createStock(program));
    const update = (key: string, nested: () => unknown): Promise<string> =>
      program.outcome(
        stock.update(key, async (count = 0) => {
          await nested();
          await program.sleep(1_000);
          return count - 1;
        }),
      );
    const move = (from: string, to: string): Promise<string> =>
      update(from, () => stock.update(to, (count = 0) => count + 1));
    const later: Promise<string>[] = [];
    return {
      ownRow: await update("tea", () => stock.delete("tea")),
      opposite: await Promise.all([move("east", "west"), move("west", "east")]),
      warnings: program.countWarnings("if the function awaits one of them"),
      unawaited: [
        await update("rice", () => {
          later.push(outcomeOf(stock.set("rice", 5)));
          return program.sleep(25_000);
        }),
        await later[0],
      ],
      behindSlow: await Promise.all([
        update("north", () => program.sleep(25_000)),
        move("south", "north"),
      ]),
    };
  },
);

/** The cells of a shutdown, for a callback that runs outside any handler. */
const outsideHandlers = (
  call: (client: Millrace, callback: () => unknown) => Promise<unknown>,
): Cells => ({
  ...withoutRecord,
  ...sharedCells(({ client }, handle) => ({
    reader: client,
    ended: call(client, handle as () => unknown).then(ignore),
  })),
});

const retrying =
  (mode: { mode?: "queue" }): Use =>
  (program, callback) => {
    const consumer = program.client().consumer({ ...group, ...(mode as object) });
    const retry = {
      attempts: 3,
      isRetriable: () => after(callback, true),
      backoffMs: () => after(callback, 10),
    };
    return wokenByOther(program, consumer, consumer.run(fail, { retry }));
  };

const piping =
  (sinkOf: (callback: () => unknown) => Writable | WritableStream): Use =>
  (program, callback) =>
    program.sdk.pipeRecords(program.client().consumer(group).records(), sinkOf(callback));

/** A sink is the body of its source's loop. */
const sinkRow = (sinkOf: Parameters<typeof piping>[0]): Row => {
  const read: Read = ({ client, sdk }, handle) => {
    const reader = client.consumer(group);
    return { reader, ended: sdk.pipeRecords(reader.records(), sinkOf(handle as () => unknown)) };
  };
  const cells = { ...committingCells(read), ...bodyExcuses };
  return awaited(["pipeRecords"], "pipeRecords", piping(sinkOf), cells);
};

/** It runs inside the attempt of its record. */
const readInvalid: Read = (on, handle) => {
  const reader = on.client
    .topic("orders", { value: refusing(on) })
    .consumer({ group: "billing", from: "earliest", onInvalid: () => (handle as () => unknown)() });
  return { reader, ended: reader.run(ignore) };
};

export const functionRows: Record<string, Row> = {
  "the function of table.update": awaited(
    ["Table.update"],
    "table.update",
    async (program, callback) => {
      const stock = program.client().table(await createStock(program));
      await forEachUser(program, () => stock.update("tea", async () => (await callback()) ?? 1));
    },
    {
      callers: users,
      ...outsideHandlers(async (client, callback) => {
        await client
          .admin()
          .createTopic("counts", { config: { "key.index": "true", "retention.ms": "-1" } });
        await client.table("counts").update("tea", async () => (await callback()) ?? 1);
      }),
      ownCaller: nestedUpdates,
    },
  ),
  "a transaction's callback": awaited(
    ["Millrace.transaction"],
    "transaction",
    (program, callback) => {
      const client = program.client();
      return forEachUser(program, () => client.transaction(callback));
    },
    {
      callers: users,
      ...outsideHandlers((client, callback) => client.transaction(callback)),
      ownCaller: check("ok", (program) => {
        const client = program.client();
        return program.outcome(
          client.transaction((outer) => {
            outer.send(invoice);
            return client.transaction((inner) => inner.send(invoice));
          }),
        );
      }),
    },
  ),
  "a Node sink": sinkRow(
    (callback) =>
      new Writable({
        objectMode: true,
        write: (_record, _encoding, done) =>
          void Promise.resolve(callback()).then(() => done(), done),
      }),
  ),
  "a web sink": sinkRow(
    (callback) => new WritableStream({ write: async () => void (await callback()) }),
  ),
  "a sink whose middleware drops callbacks": rowOf(["pipeRecords"], {
    ...noWork("The sink is refused."),
    ...excuse(["context", "ownCaller"], "The sink is refused."),
    hang: check("INVALID_ARGUMENT", (program) =>
      program.outcome(
        piping(() => Object.assign(new Writable(), { write: () => true }))(program, ignore),
      ),
    ),
  }),
  onAssigned: awaited(
    ["Millrace.consumer"],
    "onAssigned",
    (program, onAssigned) => {
      const consumer = program.client().consumer({ ...group, onAssigned });
      return program.user.run("another", () => consumer.ready());
    },
    listenerCells("onAssigned"),
  ),
  onRevoked: awaited(
    ["Millrace.consumer"],
    "onRevoked",
    (program, onRevoked) => {
      const consumer = program.client().consumer({ ...group, onRevoked });
      return program.user.run("another", () => consumer.run(() => void consumer.close()));
    },
    {
      ...listenerCells("onRevoked"),
      ownCaller: check("ok", async (program) => {
        const consumer = program.client().consumer({ ...group, onRevoked: () => running });
        const running: Promise<void> = consumer.run(ignore);
        await program.sleep(5_000);
        return await program.outcome(consumer.close());
      }),
    },
  ),
  onLost: awaited(
    ["Millrace.consumer"],
    "onLost",
    (program, onLost) => {
      const consumer = program.client().consumer({ ...group, onLost, rebalanceTimeoutMs: 500 });
      return program.user.run("another", () => consumer.run(() => consumer.close()));
    },
    listenerCells("onLost"),
  ),
  "a consumer's onInvalid": awaited(
    ["Topic.consumer"],
    "onInvalid",
    (program, onInvalid) => {
      const consumer = program
        .client()
        .topic("orders", { value: refusing(program) })
        .consumer({ from: "earliest", onInvalid });
      return wokenByOther(program, consumer, consumer.run(ignore));
    },
    { ...handlerCells(readInvalid), ...noHandler },
  ),
  "a table's onInvalid": awaited(
    ["Millrace.table"],
    "onInvalid",
    (program, onInvalid) =>
      program
        .client()
        .table("orders", { value: refusing(program), onInvalid })
        .ready(),
    noWork("It belongs to a table's reading, which commits nothing."),
  ),
  "auth.token": awaited(
    [],
    "auth.token",
    (program, callback) => {
      const client = program.client({
        auth: { token: async () => String((await callback()) ?? fail()) },
      });
      return program.user.run("another", () => client.admin().listTopics());
    },
    noWork("It belongs to a connection, which closes after all work."),
  ),
  traceAttempt: awaited(
    [],
    "traceAttempt",
    (program, callback) => {
      const consumer = traced(program, {
        traceAttempt: (_, work) => Promise.resolve(callback()).then(work),
      }).consumer(group);
      return wokenByOther(program, consumer, consumer.run(ignore));
    },
    {
      ...noHandler,
      ...excuse(
        [...ofShutdown, ...ofCommit, ...ofAttempts, "shortened"],
        "It wraps a handler, and handlers/contract.test.ts closes a traced run.",
      ),
    },
  ),
  "traceSend of a producer": awaited(
    [],
    "traceSend",
    (program, callback) => {
      const producer = tracingSends(program, callback).producer();
      return forEachUser(program, () => producer.send(invoice));
    },
    partOfWrite,
  ),
  "traceSend of a transaction": awaited(
    [],
    "traceSend",
    (program, callback) => {
      const client = tracingSends(program, callback);
      return forEachUser(program, () => client.transaction((tx) => tx.send(invoice)));
    },
    partOfWrite,
  ),
  "traceSend of an append": awaited(
    [],
    "traceSend",
    async (program, callback) => {
      const log = tracingSends(program, callback).key(await createStock(program), "tea");
      await forEachUser(program, () => log.append({ value: "1" }, { expect: "any" }));
    },
    partOfWrite,
  ),
  "traceSend behind a schema's look-up": awaited(
    [],
    "traceSend",
    (program, callback) => {
      const producer = tracingSends(program, callback)
        .topic("invoices", { value: avro('"string"'), register: true })
        .producer();
      return forEachUser(program, () => producer.send({ value: "paid" }));
    },
    partOfWrite,
  ),
  "a partitioner": unawaited(
    ["Millrace.producer"],
    (program, callback) => {
      const producer = program.client().producer({ partitioner: () => after(callback, 0) });
      return forEachUser(program, () => producer.send(invoice));
    },
    users,
  ),
  "a delayed record's partitioner": unawaited(
    ["Millrace.producer"],
    (program, callback) => {
      const producer = program.client().producer({ partitioner: () => after(callback, 0) });
      return forEachUser(program, () => producer.send({ ...invoice, delayMs: 60_000 }));
    },
    users,
  ),
  "a group's retry functions": unawaited(["Consumer.run"], retrying({})),
  "a queue's retry functions": unawaited(["QueueConsumer.run"], retrying({ mode: "queue" })),
  retryFor: unawaited(["defineQueue"], async (program, callback) => {
    const retryFor = () => after(callback, { attempts: 2 });
    const queue = program.client().queue(program.sdk.defineQueue("mails", { retryFor }));
    await queue.add(1);
    const worker = queue.worker();
    await wokenByOther(program, worker, worker.run(fail));
  }),
  onCompleted: unawaited(["JobWorker.onCompleted"], async (program, callback) => {
    const queue = program.client().queue(program.sdk.defineQueue("mails"));
    await queue.add(1);
    const worker = queue.worker();
    worker.onCompleted(callback);
    await program.user.run("another", () => worker.run(ignore));
  }),
  "an event's listener": unawaited(
    [
      "Consumer.on",
      "QueueConsumer.on",
      "TypedConsumer.on",
      "TypedQueueConsumer.on",
      "JobWorker.on",
      "Table.on",
    ],
    (program, callback) => {
      const consumer = program.client().consumer(group);
      consumer.on("failed", callback);
      return program.user.run("another", () => consumer.run(fail));
    },
  ),
  "an admin call's listener": unawaited([], async (program, onProgress) => {
    const source = await Site.start(program.shop.simulation, "us");
    await source.admin.createTopic("prices");
    await program
      .client()
      .admin()
      .mirrors.create("prices", { from: source.address, once: true, onProgress });
  }),
  "a producer's codec": unawaited(
    ["Millrace.topic"],
    (program, callback) => {
      const producer = program
        .client()
        .topic("invoices", { value: codecOf(callback, ignore) })
        .producer();
      return forEachUser(program, () => producer.send({ value: 1 }));
    },
    users,
  ),
  "a consumer's codec": unawaited(["Millrace.topic"], (program, callback) => {
    const consumer = program
      .client()
      .topic("orders", { value: codecOf(ignore, callback) })
      .consumer({ from: "earliest" });
    return wokenByOther(program, consumer, consumer.run(ignore));
  }),
  "a key's codec": unawaited(
    ["Millrace.key"],
    async (program, callback) => {
      const client = program.client();
      const log = client.key(
        client.topic(await createStock(program), { value: codecOf(ignore, callback) }),
        "tea",
      );
      await log.append({ value: 1 }, { expect: "any" });
      await forEachUser(program, () => log.read());
    },
    users,
  ),
  "a table's codec": unawaited(["Millrace.table"], async (program, callback) => {
    const stock = program.client().table("stock", { value: codecOf(ignore, callback) });
    await outcomeOf(stock.ready());
    await program.shop.site.write(await createStock(program), ["tea=1"]);
    await program.user.run("another", () => stock.ready());
  }),
  "a job's codec": unawaited(
    ["defineQueue"],
    (program, callback) => {
      const queue = program
        .client()
        .queue(program.sdk.defineQueue("mails", { data: codecOf(callback, ignore) }));
      return forEachUser(program, () => queue.add(1));
    },
    users,
  ),
  "a result's codec": unawaited(
    ["defineQueue"],
    (program, callback) => {
      const queue = program
        .client()
        .queue(program.sdk.defineQueue("mails", { result: codecOf(callback, callback) }));
      void outcomeOf(queue.work(() => 1));
      return forEachUser(program, async () => queue.result((await queue.add(1)).jobId));
    },
    users,
  ),
};
