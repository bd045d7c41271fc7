// Backups, restores and mirrors, beside writing the same records.

import assert from "node:assert/strict";
import { Millrace } from "millrace";
import { inLists, type Rig, type Row, type Step } from "./rig.js";

export function copyRows(rig: Rig): Row[] {
  const admin = rig.client.admin();
  const writing: Step = async (count) => {
    const topic = await rig.topic();
    const producer = rig.closing(rig.client.producer());
    return () =>
      inLists(count, (all) => producer.send(all.map((index) => rig.record(topic, index))));
  };
  const checkCopy = (client: Millrace, topic: string, count: number): void =>
    rig.afterTurn(async () => {
      const ends = await client.admin().listOffsets(topic, "latest");
      assert.equal(
        ends.reduce((sum, { offset }) => sum + (offset ?? 0), 0),
        count,
      );
      await client.admin().deleteTopic(topic);
    });
  const backup: Step = async (count) => {
    await rig.topic(count);
    return () => admin.backups.create();
  };
  const restore: Step = async (count) => {
    const [topic, as] = [await rig.topic(count), rig.name()];
    await admin.backups.create();
    checkCopy(rig.client, as, count);
    return () => admin.restoreTopic(topic, { as });
  };
  let other: Promise<string> | undefined;
  const mirror: Step = async (count) => {
    other ??= rig.server("millrace").then(({ address }) => address);
    const [target, topic] = [rig.closing(new Millrace(await other)), await rig.topic(count)];
    checkCopy(target, topic, count);
    return () => target.admin().mirrors.create(topic, { from: rig.url, once: true });
  };
  return Object.entries({
    "a backup": backup,
    "a topic's restore": restore,
    "a mirror": mirror,
  }).map(([name, step]) => ({
    name: `copies: ${name}`,
    items: 100_000,
    step,
    baseline: ["writing the records", writing],
  }));
}
