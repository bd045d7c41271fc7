import { RecordBatchBuilder } from "@millrace/protocol";
import { createSimRuntime } from "@millrace/runtime/sim";
import { expect, it } from "vitest";
import { GroupAges } from "./group-ages.js";

it("learns the age of a tiered record whose prefetch never begins, without waiting for it", () => {
  const { runtime, simulation } = createSimRuntime();
  return simulation.run(async () => {
    const batch = new RecordBatchBuilder();
    batch.append({ key: null, value: null, timestamp: runtime.clock.nowMs() });
    let reads = 0;
    const read = async () => {
      reads += 1;
      await simulation.sleep(1_000);
      return { chunks: [batch.build(runtime)] };
    };
    const partition = {
      topic: "orders",
      logStartOffset: 0,
      lastStableOffset: 1,
      log: { producers: { transactions: { visibleEnd: 1 } } },
      wholeLog: { needsDownload: () => true, read },
    };
    const group = { groupId: "g", offsets: new Map([["id", new Map([[0, { offset: 0 }]])]]) };
    const groups = { all: () => [{ overview: () => [group], reportsOf: () => [] }] };
    const broker = { groups, partitions: { hosted: () => partition }, runtime };
    const ages = new GroupAges(runtime.clock);
    const ageMs = async () => (await ages.figures(broker))[0].topics[0].ageMs;
    expect([await ageMs(), await ageMs()]).toEqual([undefined, undefined]);
    await simulation.sleep(5_000);
    expect([await ageMs(), reads]).toEqual([5_000, 1]);
  });
});
