import { expect, it } from "vitest";
import { lagOf } from "./group-lags.js";

it("counts the partitions that it cannot measure on this node", () => {
  const committed = new Map([0, 1, 2].map((partition) => [partition, { offset: 4 }]));
  const group = { groupId: "billing", offsets: new Map([["id", committed]]) };
  const hosted = {
    topic: "orders",
    logStartOffset: 0,
    lastStableOffset: 10,
    log: { producers: { transactions: { visibleEnd: 10 } } },
  };
  const lag = lagOf(group as never, (_, partition) =>
    partition === 0 ? (hosted as never) : undefined,
  );
  expect(lag).toMatchObject({ topics: [{ topic: "orders", records: 6 }], omittedPartitions: 2 });
});

it("reports no lag of zero for a topic of which it can measure nothing", () => {
  const group = { groupId: "billing", offsets: new Map([["id", new Map([[0, { offset: 4 }]])]]) };
  expect(lagOf(group, () => undefined)).toMatchObject({ topics: [], omittedPartitions: 1 });
});
