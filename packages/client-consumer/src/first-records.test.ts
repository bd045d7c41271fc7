import { expect, test } from "vitest";
import { firstRecords } from "./first-records.js";
import { ConsumerScript, Partition } from "./test-support/scripted-cluster.js";

const setTimer = (delayMs: number, callback: () => void) => {
  const timer = setTimeout(callback, delayMs);
  return { cancel: () => clearTimeout(timer) };
};

test("finds first records, and none before a marker, although metadata is slow", async () => {
  const { runtime } = new ConsumerScript();
  const cluster = new ConsumerScript({ ...runtime, clock: { ...runtime.clock, setTimer } });
  const [filled, marked] = [new Partition(), new Partition()];
  filled.append(["a", "b"]);
  marked.append(["marker"], { isControl: true });
  cluster.partitions = [filled, marked];
  const { topic } = cluster.metadata;
  Object.assign(cluster.metadata, {
    topic: async (name: string) => {
      await new Promise((resolve) => setTimeout(resolve, 60));
      return topic(name);
    },
  });
  const places = [
    { topic: "t", partition: 0, offset: 1, end: 2 },
    { topic: "t", partition: 1, offset: 0, end: 1 },
  ];
  const records = await firstRecords(cluster, places, new AbortController().signal);
  expect(records.get("t-0")?.text()).toBe("b");
  expect(records.get("t-1")).toBeNull();
});
