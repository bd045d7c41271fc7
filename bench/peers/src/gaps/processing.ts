// Transactions, tracing and streams, beside the same work without them.

import { silentLogger } from "@millrace/runtime";
import { context, propagation, trace } from "@opentelemetry/api";
import { NodeTracerProvider } from "@opentelemetry/sdk-trace-node";
import { json, Millrace } from "millrace";
import { openTelemetry } from "millrace/opentelemetry";
import { Streams, tumbling } from "millrace/streams";
import { callers, counted, type Order, type Rig, type Row, type Step } from "./rig.js";

/** Records spans for one turn, and exports none. A context manager that stayed would slow all other rows. */
function tracedClient(rig: Rig): Millrace {
  new NodeTracerProvider().register();
  rig.afterTurn(async () => {
    for (const api of [context, propagation, trace]) {
      api.disable();
    }
  });
  return rig.closing(
    new Millrace({ bootstrap: rig.url, logger: silentLogger, tracing: openTelemetry() }),
  );
}

export function processingRows(rig: Rig): Row[] {
  const { client } = rig;
  const pairs =
    (width: number, isAtomic: boolean): Step =>
    async (count) => {
      const topics = [await rig.topic(), await rig.topic()];
      const producer = rig.closing(client.producer());
      const send = async (index: number): Promise<void> => {
        for (const topic of topics) {
          await producer.send(rig.record(topic, index));
        }
      };
      const transact = (index: number): Promise<void> =>
        client.transaction((tx) => {
          for (const topic of topics) {
            tx.send(rig.record(topic, index));
          }
        });
      return () => callers(count, width, isAtomic ? transact : send);
    };
  const copies =
    (transactional: boolean, clientOf = (_: Rig) => client): Step =>
    async (count) => {
      const own = clientOf(rig);
      const [from, to] = [await rig.topic(count), await rig.topic()];
      const consumer = own.consumer({ group: rig.name(), topics: from });
      const producer = rig.closing(own.producer());
      const options = { concurrency: 1_000, orderBy: "key" } as const;
      return async () => {
        await counted(count, (tick) =>
          transactional
            ? consumer.run(
                ({ value }, tx) => {
                  tx.send({ topic: to, value });
                  tick();
                },
                { ...options, transactional },
              )
            : consumer.run(({ value }) => producer.send({ topic: to, value }).then(tick), options),
        );
        await consumer.close();
      };
    };
  const countByHand: Step = async (count) => {
    const consumer = client.consumer({ group: rig.name(), topics: await rig.topic(count) });
    const sums = new Map<unknown, number>();
    return async () => {
      await counted(count, (tick) =>
        consumer.run((record) => {
          const key = record.keyText();
          sums.set(key, (sums.get(key) ?? 0) + (record.json<Order>()?.amount ?? 0));
          tick();
        }),
      );
      await consumer.close();
    };
  };
  const stream =
    (shape: "sum" | "window" | "keyBy"): Step =>
    async (count) => {
      const app = new Streams({ client, name: rig.name() });
      const orders = app.stream(await rig.topic(count), { value: json<Order>() });
      const keyed =
        shape === "keyBy" ? orders.keyBy("by-customer", ({ value }) => value.customer) : orders;
      const stop = new AbortController();
      let left = count;
      const add = (sum: number, { value }: { readonly value: Order }): number => {
        if (--left === 0) {
          stop.abort();
        }
        return sum + value.amount;
      };
      if (shape === "window") {
        keyed.window(tumbling({ sizeMs: 60_000, graceMs: 60_000 })).aggregate("sums", () => 0, add);
      } else {
        keyed.aggregate("sums", () => 0, add);
      }
      return () => app.run({ signal: stop.signal });
    };
  return [
    ...[1, 100].map((width) => ({
      name: `transactions: two records, ${width} at a time`,
      items: width === 1 ? 1_000 : 10_000,
      step: pairs(width, true),
      baseline: ["two sends", pairs(width, false)] as const,
    })),
    {
      name: "transactions: a run",
      items: 40_000,
      step: copies(true),
      baseline: ["a run that sends", copies(false)],
    },
    {
      name: "tracing: a run that sends",
      items: 40_000,
      step: copies(false, tracedClient),
      baseline: ["the same without spans", copies(false)],
    },
    ...(["sum", "window", "keyBy"] as const).map((shape) => ({
      name: `streams: ${shape}`,
      items: 60_000,
      step: stream(shape),
      baseline: ["a sum in a Map", countByHand] as const,
    })),
  ];
}
