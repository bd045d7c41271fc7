// The types that flow through a chain of operators. The build checks this file, and nothing runs it.

import { type Stream, type Streams, session, tumbling, type WindowResult } from "@millrace/streams";
import { json, text } from "millrace";

type Equal<A, B> =
  (<T>() => T extends A ? 1 : 2) extends <T>() => T extends B ? 1 : 2 ? true : false;
declare function typeOf<Actual>(actual: Actual): {
  is<Expected>(proof: Equal<Actual, Expected>): void;
};

export function checkTypes(app: Streams): void {
  const orders = app.stream("orders", { value: json<{ customer: string; amount: number }>() });
  const regions = app.table("regions", { value: text() });
  const amounts = orders
    .keyBy("by-customer", ({ value }) => value.customer)
    .map(({ value }) => value.amount);
  const sessions = amounts.window(session({ gapMs: 1, graceMs: 0 }));

  typeOf(app.stream("any")).is<Stream<string | null, unknown>>(true);
  typeOf(amounts.join(regions, (_, region) => region)).is<Stream<string, string | undefined>>(true);
  typeOf(regions.updates()).is<Stream<string, string | null>>(true);
  typeOf(orders.count("n").updates()).is<Stream<string, number>>(true);
  typeOf(amounts.merge(orders.map(() => "x"))).is<Stream<string | null, number | string>>(true);
  typeOf(
    amounts
      .window(tumbling({ sizeMs: 1, graceMs: 0 }))
      .count("n")
      .updates(),
  ).is<Stream<string, WindowResult<number>>>(true);
  typeOf(sessions.count("n").updates()).is<Stream<string, WindowResult<number | null>>>(true);
  typeOf(amounts.process("p", (_, { state }) => [state.get()], { state: json<boolean>() })).is<
    Stream<string, boolean | undefined>
  >(true);
  const numbered = amounts.keyBy("by-number", ({ value }) => value, { key: json<number>() });
  typeOf(numbered).is<Stream<number, number>>(true);

  // @ts-expect-error sessions need merge
  sessions.aggregate("s", Number, Number);
  // @ts-expect-error the keys differ
  numbered.join(regions, () => 1);
  // @ts-expect-error the serde does not fit the values
  amounts.to("out", { value: text() });
  // @ts-expect-error a key is text without a serde
  amounts.keyBy("k", ({ value }) => value);
}
