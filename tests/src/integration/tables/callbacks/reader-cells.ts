// The checks for handlers and for the bodies of loops. Each reads the topic "orders".

import type { Consumer, Millrace, ReaderCloseOptions, RecordContext } from "millrace";
import type { Check } from "../table.js";
import { type Cells, excuse, ofAttempts, withoutSignal } from "./columns.js";
import { check, never, outcomeOf, Program } from "./program.js";

export interface Reading {
  readonly reader: { close(options?: ReaderCloseOptions): Promise<void> };
  readonly ended: Promise<void>;
}

export interface ReadOptions {
  readonly group?: { readonly rebalanceGraceMs?: number };
  readonly concurrency?: number;
}

/** A loop passes no context. */
export type Handle = (context: RecordContext) => unknown;
export type Read = (
  on: Pick<Program, "sdk"> & { client: Millrace },
  handle: Handle,
  options?: ReadOptions,
) => Reading;

const invoices = { topics: "invoices", from: "earliest" } as const;
const auditor = { ...invoices, group: "audit" };
const ignore = (): void => {};

/** Resolves when the first record is being handled. */
async function begin(
  program: Program,
  read: Read,
  handle: (client: Millrace, context: RecordContext) => unknown,
  options?: ReadOptions,
): Promise<{ client: Millrace; reader: Reading["reader"]; ended: Promise<string> }> {
  const client = program.client();
  let hasBegun = false;
  const noting: Handle = (context) => {
    hasBegun = true;
    return handle(client, context);
  };
  const { ended, reader } = read({ sdk: program.sdk, client }, noting, options);
  const outcome = outcomeOf(ended);
  await program.shop.until(() => hasBegun);
  return { client, reader, ended: outcome };
}

/** Returns the attempt of each record that another process gets. */
async function leftOver({ sdk, shop }: Program, read: Read, waitMs = 10_000): Promise<number[]> {
  const attempts: number[] = [];
  const client = new Program(sdk, shop).client();
  void outcomeOf(
    read({ sdk, client }, (context) => void attempts.push(context?.attempt ?? 1)).ended,
  );
  await shop.sleep(waitMs);
  return attempts;
}

/** Reads three invoices to their end. Resolves to their count, or to an error's code. */
async function countInvoices(program: Program, client: Millrace, eachMs: number): Promise<unknown> {
  let count = 0;
  const loop = async (): Promise<void> => {
    const consumer = client.consumer(invoices);
    for await (const _ of consumer.records({ until: "end" })) {
      await program.sleep(eachMs);
      count += 1;
    }
  };
  const outcome = await outcomeOf(loop());
  return outcome === "ok" ? count : outcome;
}

/** Closes the client under this work, and returns the work's result. */
const underClose = (
  read: Read,
  expected: unknown,
  work: (program: Program, client: Millrace) => Promise<unknown>,
): Check =>
  check(expected, async (program) => {
    await program.shop.site.write("invoices", ["a=1", "b=2", "c=3"]);
    let result: unknown;
    const { client } = await begin(program, read, async (own) => {
      result = await work(program, own).catch((error) => error.code);
    });
    await client.close({ timeoutMs: 2_500 });
    await program.shop.until(() => result !== undefined);
    return result;
  });

async function drain(records: AsyncIterable<unknown>): Promise<void> {
  for await (const _ of records) {
    // Only the loop's end matters.
  }
}

/** The cells end within this timeout, so an empty list means that the consumer has closed. */
export async function* polled(consumer: Consumer): AsyncGenerator<unknown> {
  const poll = () => consumer.poll({ timeoutMs: "1h" });
  for (let records = await poll(); records.length > 0; records = await poll()) {
    yield records;
  }
}

/** The work awaits each kind of endless reader, and then reports that it is done. */
const halfDone = (read: Read, { commits }: { commits: boolean }): Check =>
  check({ ends: 9, stored: [], isRepeated: commits }, async (program) => {
    const { sdk, shop } = program;
    await shop.site.admin.createTopic("stock", {
      config: { "key.index": "true", "retention.ms": "-1" },
    });
    const seen = { ends: 0, stored: [] as string[] };
    let idle: Consumer;
    const afterIdle: Read = (on, handle) => {
      idle = on.client.consumer({ ...auditor, group: "idle" });
      return read(on, handle);
    };
    const { client } = await begin(program, afterIdle, (own) => {
      const producer = own.producer();
      const readers = {
        group: own.consumer(auditor).run(ignore),
        queue: own.consumer({ ...auditor, group: "jobs", mode: "queue" }).run(ignore),
        worker: own.queue(sdk.defineQueue("mails")).work(ignore),
        idle: program.sleep(1_500).then(() => idle.run(ignore)),
        loop: drain(own.consumer(invoices)),
        poll: drain(polled(own.consumer(invoices))),
        changes: drain(own.table("stock").changes()),
        watch: drain(own.key("stock", "tea").watch()),
        pipe: sdk.pipeRecords(own.consumer(invoices), new WritableStream()),
      };
      const reports = Object.entries(readers).map(async ([name, ended]) => {
        await ended.finally(() => seen.ends++);
        await producer.send({ topic: "invoices", value: name });
        seen.stored.push(name);
      });
      return Promise.any(reports);
    });
    await program.sleep(1_000);
    await client.close({ timeoutMs: 2_500 });
    await program.sleep(1_000);
    return { ...seen, isRepeated: commits && (await leftOver(program, read)).length === 1 };
  });

/** The rules for all work that a shutdown waits for. */
export const shutdownCells = (read: Read): Cells => ({
  calls: underClose(read, [3, 4], async (program, client) => {
    await program.sleep(500);
    const count = await countInvoices(program, client, 0);
    await client.transaction((tx) => tx.send({ topic: "invoices", key: "d", value: "4" }));
    const table = client.table("invoices");
    await table.ready();
    return [count, table.size];
  }),
  reader: underClose(read, 3, (program, client) => countInvoices(program, client, 500)),
  cutOff: underClose(read, "CLOSED", (program, client) => countInvoices(program, client, 2_000)),
  halfDone: halfDone(read, { commits: false }),
  service: check({ run: "ok", handled: 0 }, async (program) => {
    const { client } = await begin(program, read, never);
    let handled = 0;
    const run = program.outcome(client.consumer(auditor).run(() => handled++));
    await program.sleep(5_000);
    const closed = client.close({ timeoutMs: 2_500 });
    await program.shop.site.write("invoices", ["a=1"]);
    await closed;
    return { run: await run, handled };
  }),
});

export const sharedCells = (read: Read): Cells => ({
  ...shutdownCells(read),
  context: check(["ada"], async (program) => {
    const users: unknown[] = [];
    await program.user.run("ada", () =>
      begin(program, read, () => void users.push(program.user.getStore())),
    );
    return users;
  }),
  hang: "It may take any time, and only a close or a rebalance waits for it.",
  ownCaller: check({ close: "ok", warnings: 1 }, async (program) => {
    let closed: Promise<void> = never();
    await begin(program, read, (client) => {
      closed = client.close();
      return closed;
    });
    return {
      close: await program.outcome(closed),
      warnings: program.countWarnings("close() waits"),
    };
  }),
  shortened: check({ close: "ok", seconds: 1 }, async (program) => {
    const { client, reader } = await begin(program, read, never);
    void reader.close({ loopTimeoutMs: 50_000 });
    void client.close();
    await program.sleep(500);
    const seconds = program.stopwatch();
    return { close: await program.outcome(client.close({ timeoutMs: 1_000 })), seconds: seconds() };
  }),
});

export const committingCells = (read: Read): Cells => ({
  ...sharedCells(read),
  halfDone: halfDone(read, { commits: true }),
  commit: check([], async (program) => {
    const { client, ended } = await begin(program, read, () => program.sleep(500));
    void client.close();
    await ended;
    program.exit();
    return await leftOver(program, read, 40_000);
  }),
  unshortened: check([], async (program) => {
    const { client, reader } = await begin(program, read, () => program.sleep(40_000));
    await Promise.all([reader.close({ loopTimeoutMs: 50_000 }), client.close()]);
    return await leftOver(program, read);
  }),
});

/** The rules that cannot apply to the body of any loop. */
export const bodyExcuses: Cells = {
  ...withoutSignal,
  ...excuse(ofAttempts, "A loop's body has no attempts, and no close without a limit."),
  tick: "A loop's body runs alone.",
};

const reaction = (read: Read, options: ReaderCloseOptions, abortSeconds: number): Check =>
  check(
    { steps: [`aborted after ${abortSeconds} s`, "send: ok", "run: ok", "closed"], left: [1] },
    async (program) => {
      const steps: string[] = [];
      const { client, ended } = await begin(program, read, async (own, { signal }) => {
        const producer = own.producer();
        const seconds = program.stopwatch();
        await new Promise((resolve) => signal.addEventListener("abort", resolve));
        steps.push(`aborted after ${seconds()} s`);
        await program.sleep(1_000);
        steps.push(`send: ${await outcomeOf(producer.send({ topic: "invoices", value: "half" }))}`);
        signal.throwIfAborted();
      });
      void ended.then((outcome) => steps.push(`run: ${outcome}`));
      await client.close(options);
      await ended;
      steps.push("closed");
      return { steps, left: await leftOver(program, read) };
    },
  );

export const handlerCells = (read: Read): Cells => ({
  ...committingCells(read),
  unlimited: check({ inner: "CLOSED", close: "ok", left: [1] }, async (program) => {
    let inner: Promise<void> = never();
    const { client, reader } = await begin(program, read, (own) => {
      inner = own.consumer(auditor).run(ignore);
      return inner;
    });
    const close = await program.outcome(Promise.all([reader.close(), client.close()]));
    return { inner: await program.outcome(inner), close, left: await leftOver(program, read) };
  }),
  failure: check({ run: "ok", left: [1] }, async (program) => {
    const producer = program.client().producer();
    const { client, ended } = await begin(program, read, async () => {
      await program.sleep(500);
      await producer.send({ topic: "invoices", value: "paid" });
    });
    await Promise.all([producer.close(), client.close()]);
    return { run: await ended, left: await leftOver(program, read) };
  }),
  reaction: reaction(read, {}, 30),
  earlyAbort: reaction(read, { abortAfterMs: 4_000, timeoutMs: 7_000 }, 4),
  // The first two handlers show that they are cheap.
  tick: check(
    { atLeast18Of20: true },
    async (program) => {
      let inTask = 0;
      let most = 0;
      const handle = (): Promise<void> => {
        most = Math.max(most, ++inTask);
        // DataLoader finds the end of a tick in this way.
        void Promise.resolve().then(() =>
          process.nextTick(() => {
            inTask = 0;
          }),
        );
        return never();
      };
      await begin(program, read, handle, { concurrency: 20 });
      await program.sleep(1_000);
      return { atLeast18Of20: most >= 18 };
    },
    { records: 20 },
  ),
});

/** Two handlers check their signal, and then make a long charge, while a second member joins. */
const rebalance = (
  read: Read,
  group: NonNullable<ReadOptions["group"]>,
  expected: unknown,
): Check =>
  check(
    expected,
    async (program) => {
      const charge = (_: Millrace, { signal }: RecordContext): Promise<void> => {
        signal.throwIfAborted();
        return program.sleep(8_000);
      };
      await begin(program, read, charge, { concurrency: 2, group });
      const repeats = (await leftOver(program, read)).length;
      return { repeats, warnings: program.countWarnings("rebalanceGraceMs") };
    },
    { records: 2, partitions: 2 },
  );

export const groupHandlerCells = (read: Read): Cells => ({
  ...handlerCells(read),
  repeat: rebalance(read, {}, { repeats: 1, warnings: 1 }),
  grace: rebalance(read, { rebalanceGraceMs: 20_000 }, { repeats: 0, warnings: 0 }),
});
