// A group that has lost its hold on the source learns of that on the promoted mirror too.

import { Millrace } from "millrace";
import { expect, it } from "vitest";
import { passDays } from "../../harnesses/sim/holds/calendar.js";
import type { Site } from "../../harnesses/sim/site.js";
import { withSites } from "./sites.js";

const broker = { "log.retention.check.interval.ms": "1000", "log.cleaner.backoff.ms": "1000" };
const compacted = {
  "cleanup.policy": "compact",
  "max.compaction.lag.ms": "1000",
  "segment.ms": "1000",
};
const topic = "rows";

const connect = ({ client: { runtime }, host }: Site) =>
  new Millrace({ runtime, bootstrap: host.urls });

/** Runs a group to the end. Resolves to the keys that it has read, or to its error's code. */
async function exported(site: Site, group: string): Promise<unknown> {
  await using client = connect(site);
  const keys = [];
  return await client
    .consumer({ group, topics: topic })
    .runBatches((list) => void keys.push(...list.map((it) => it.keyText())), { until: "end" })
    .then(
      () => keys,
      ({ code }) => code,
    );
}

it.each([
  ["records", {}],
  ["tombstones", compacted],
])("a group that has missed %s fails after a switch-over, until it is reset", (_, config) =>
  withSites(
    async ({ eu, simulation, us }) => {
      await eu.admin.createTopic(topic, { partitions: 1, config });
      await eu.write(topic, ["gone=1"]);
      await exported(eu, "stopped");
      {
        await using client = connect(eu);
        await client.producer().send({ topic, key: "gone", value: null });
      }
      for (const days of [1, 47, 2]) {
        await Promise.all([eu, us].map((site) => passDays(simulation, site, days)));
        await eu.write(topic, ["other=1"]);
        await simulation.sleep(5_000);
      }
      await exported(eu, "current");
      expect(await exported(eu, "stopped")).toBe("OFFSET_OUT_OF_RANGE");
      await us.admin.mirrors.create(topic, { from: eu.address });
      await us.caughtUp();
      await us.admin.mirrors.promote(topic);
      await us.write(topic, ["new=1"]);
      expect(await exported(us, "current")).toEqual(["new"]);
      expect(await exported(us, "stopped")).toBe("OFFSET_OUT_OF_RANGE");
      const [{ offset }] = await us.admin.listOffsets(topic, "earliest");
      await us.admin.alterGroupOffsets("stopped", [{ topic, partition: 0, offset }]);
      expect(await exported(us, "stopped")).toContain("new");
    },
    { eu: { broker }, us: { broker } },
  ),
);
