import { SimObjectStore } from "@millrace/simulation";
import { describe, expect, it } from "vitest";
import { Site } from "../../harnesses/sim/site.js";
import { withSites } from "./sites.js";

async function settings(site: Site, topic: string) {
  const { entries } = await site.admin.describeConfig({ topic });
  return Object.fromEntries(entries.map(({ key, value }) => [key, value]));
}

describe.each(["ws", "kafka"])("the copy of a topic over %s://", (scheme) => {
  const from = `${scheme}://eu-1:9092`;

  it("keeps everything if its source does", () =>
    withSites(async ({ eu, us }) => {
      await eu.admin.createTopic("all", { config: { "cleanup.policy": "" } });
      await us.admin.mirrors.create("all", { from });
      expect(await settings(us, "all")).toMatchObject({ "cleanup.policy": "" });
    }));

  it("does not depend on this cluster's default retention", () =>
    withSites(async ({ us }) => {
      await us.admin.mirrors.create("orders", { from });
      const keys = ["cleanup.policy", "retention.bytes", "retention.ms"];
      const sources = async () =>
        (await us.admin.describeConfig({ topic: "orders" }, { keys })).entries.map(
          ({ source }) => source,
        );
      // An own value would count as chosen, and end the holds after a promotion.
      expect(await sources()).toEqual([
        "topic",
        "topic",
        from.startsWith("ws") ? "default" : "topic",
      ]);
      await us.admin.alterConfig("cluster", { set: { "log.retention.ms": 1 } });
      await us.until(async () => (await sources()).at(-1) === "topic");
      expect(await settings(us, "orders")).toMatchObject({ "retention.ms": "604800000" });
    }));

  it("is tiered like its source where a store exists", () =>
    withSites(async ({ us, simulation }) => {
      const start = (name: string) =>
        Site.start(simulation, name, {
          broker: { "remote.storage.url": `s3://bucket/${name}` },
          objectStore: new SimObjectStore(simulation.node(`${name}-bucket`).runtime()),
        });
      const [one, other] = [await start("one"), await start("other")];
      const config = {
        "remote.storage.enable": "true",
        "local.retention.ms": "60000",
        "retention.ms": "-1",
      };
      await one.admin.createTopic("long", { config });
      for (const site of [other, us]) {
        await site.admin.mirrors.create("long", { from: `${scheme}://one-1:9092` });
      }
      expect(await settings(other, "long")).toMatchObject(config);
      expect(await settings(us, "long")).toMatchObject({
        "remote.storage.enable": "false",
        "retention.ms": "-1",
      });
      const notes = [expect.stringContaining("long is tiered")];
      expect(await us.admin.mirrors.list()).toMatchObject([{ notes }]);
    }));
});

it("gives Kafka settings that keep the records and their timestamps", () =>
  withSites(
    async ({ eu, us }) => {
      await eu.admin.createTopic("all", { config: { "cleanup.policy": "" } });
      await eu.admin.mirrors.create("all", { to: "kafka://us-1:9092" });
      await eu.caughtUp();
      expect(await settings(us, "all")).toMatchObject({
        "cleanup.policy": "delete",
        "retention.ms": "-1",
        "message.timestamp.type": "CreateTime",
      });
    },
    { us: { broker: { "log.message.timestamp.type": "LogAppendTime" } } },
  ));
