// `npm run types` checks these assertions. No function here is called.

import type { Transaction } from "@millrace/client-producer";
import { expectTypeOf, it } from "vitest";
import { z } from "zod";
import {
  type AsJson,
  defineQueue,
  type Job,
  json,
  type Millrace,
  type Queue,
  type QueueDefinition,
} from "../index.js";

const reports = defineQueue("reports", {
  data: z.object({ month: z.string() }),
  result: z.object({ pages: z.number().default(1) }),
});
const emails = defineQueue("emails", { data: z.string() });

it("types a result from the definition", () => {
  expectTypeOf(async (client: Millrace) => {
    const queue = client.queue(reports);
    await queue.work((job) => (job.attempt > 1 ? {} : job.postpone({ delayMs: 1 })));
    await queue.work(async (job: Job<typeof reports>) => await job.accept({ pages: 2 }));
    // @ts-expect-error The handler returns no result.
    await queue.work(() => {});
    // @ts-expect-error The result does not fit.
    await queue.work(() => ({ pages: "many" }));
    // @ts-expect-error `accept` needs the result.
    await queue.work((job) => job.accept());
    expectTypeOf((await queue.job("a")).result).toEqualTypeOf<{ pages: number } | undefined>();
    return await queue.result("a");
  }).returns.resolves.toEqualTypeOf<{ pages: number }>();
});

it("keeps the types of a queue without results", () => {
  expectTypeOf((client: Millrace, transaction: Transaction): Promise<void> => {
    const definition: QueueDefinition<string> = emails;
    const queue: Queue<string> = client.queue(definition);
    void queue.work((job): Promise<void> => job.accept());
    void queue.work(() => 17);
    return queue.add("a", { transaction, id: "a" });
  }).toBeFunction();
});

it("types JSON as its reader gets it", () => {
  interface Mail {
    at: Date;
    id?: bigint;
    span: [Date, number];
    replies: Mail[];
    extra: unknown;
  }
  type Nested = Date | Nested[];
  expectTypeOf(async (client: Millrace, mail: Mail) => {
    const queue = client.queue(defineQueue("mails", { data: json<Mail>() }));
    await queue.add(mail);
    await queue.work(({ data }) => {
      expectTypeOf(data.replies[0]?.at).toEqualTypeOf<string | undefined>();
      expectTypeOf(data.id).toEqualTypeOf<bigint | number | undefined>();
      expectTypeOf(data.span).toEqualTypeOf<[string, number]>();
      expectTypeOf(data.extra).toBeUnknown();
    });
  }).toBeFunction();
  expectTypeOf(async (client: Millrace) => {
    await client.queue(defineQueue<Mail>("mails")).work(({ data }) => {
      expectTypeOf(data.at).toBeString();
    });
    for await (const record of client.consumer({ topics: "mails" })) {
      expectTypeOf(record.json<Mail>()?.at).toEqualTypeOf<string | undefined>();
    }
  }).toBeFunction();
  expectTypeOf([["text"]]).toExtend<AsJson<Nested>>();
});
