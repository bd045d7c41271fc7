// The rate of plain sends with keys, to a topic with `key.index` and to one without.

import { cpuSeconds } from "@millrace/tests/proc";
import { Medians } from "../medians.js";
import { indexedBroker, PARTITIONS, rateOf, type Setting, TOPIC, VALUE } from "./setting.js";

const KEYS = 1_000_000;
const topics = { indexed: TOPIC, unindexed: "plain" };
const shapes = [
  { title: "200 callers", callers: 200, records: 1 },
  { title: "lists of 1,000", callers: 8, records: 1_000 },
];

export async function compareSends({ rounds, seconds }: Setting): Promise<void> {
  const { client, pids, stop } = await indexedBroker();
  await client.admin().createTopic(topics.unindexed, { partitions: PARTITIONS });
  const producer = client.producer();
  const medians = new Medians();
  let count = 0;
  for (const { callers, records, title } of shapes) {
    // Round 0 only warms up.
    for (let round = 0; round <= rounds; round++) {
      for (const [name, topic] of Object.entries(topics)) {
        const next = () => ({ topic, key: `k${count++ % KEYS}`, value: VALUE });
        const before = { count, cpu: cpuSeconds(pids) };
        const rate = await rateOf(callers, seconds / 2, () =>
          producer.send(records === 1 ? next() : Array.from({ length: records }, next)),
        );
        const cpu = ((cpuSeconds(pids) - before.cpu) * 1e9) / (count - before.count);
        if (round > 0) {
          medians.add(`${title}, ${name}`, {
            "records/s": rate * records,
            "broker's CPU ns a record": cpu,
          });
        }
      }
    }
  }
  medians.print({ json: false });
  await stop();
}
