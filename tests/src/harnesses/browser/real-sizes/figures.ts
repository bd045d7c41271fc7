// A figure is true, or says that it is unknown. A result says where it ends.

import assert from "node:assert/strict";
import { promises } from "node:fs";
import { join } from "node:path";
import { mock } from "node:test";
import { pathToFileURL } from "node:url";
import { Streams } from "@millrace/streams";
import { defineQueue } from "millrace";
import { until } from "../../../support/process/until.js";
import { failJobs } from "./jobs.js";
import { allow, type Cases, PASSWORD, times } from "./scene.js";

const MB = 1_000_000;

export const figureCases: Cases = {
  async "a paused mirror has an unknown lag"(scene) {
    const { mirrors } = (await scene.start()).admin();
    const source = await scene.broker({}, "source");
    await scene.client(source.url).admin().createTopic("stock");
    await mirrors.create("stock", { from: source.url });
    await until("the copy", async () => (await mirrors.list())[0]?.topics[0]?.lagRecords === 0);
    await mirrors.pause("stock");
    await scene.open("mirrors");
    assert.deepEqual(await scene.column("Mirrored topics", "Lag"), ["unknown"]);
    await scene.look("mirror-paused");
  },

  async "a group shows its lost records, and a reader its lag in one topic"(scene) {
    const root = await scene.startSecured();
    const admin = root.admin();
    const topics = ["small", "large", "secret"];
    await admin.createTopics(topics.map((name) => ({ name, partitions: 1 })));
    await root
      .producer()
      .send(times(2_515, (at) => ({ topic: at < 15 ? "small" : "large", value: "x" })));
    await admin.alterGroupOffsets(
      "export",
      topics.map((topic) => ({ topic, partition: 0, offset: 0 })),
    );
    await admin.users.create("ada", PASSWORD);
    await admin.acls.add(
      ["read topic:small", "read topic:large", "read group:export"].map((it) => allow("ada", it)),
    );
    await scene.open("topics/small/groups");
    await scene.logIn("ada");
    assert.deepEqual(await scene.column("Consumer groups", "Lag"), ["15"]);
    await scene.look("topic-groups");
    await admin.deleteRecords("large", [{ partition: 0, beforeOffset: 2_500 }]);
    await scene.follow("export");
    await scene.sees("up to 2,500 records that export had not read");
    await scene.sees("At least 15 records behind");
    await scene.look("group-lost");
    await scene.open("groups");
    await admin.acls.add([allow("ada", "describe cluster")]);
    await scene.sees("≥15");
    await scene.open("");
    await scene.sees("A group has lost records");
    await scene.look("overview-lost");
  },

  async "a queue's delayed jobs are unknown to a user who may not read its topic"(scene) {
    const root = await scene.startSecured();
    const admin = root.admin();
    await admin.createTopic("scans");
    await root.producer().send({ topic: "scans", value: "x", delayMs: "1h" });
    void root.consumer({ group: "ocr", topics: "scans", mode: "queue" }).run(() => undefined);
    await until(
      "the queue",
      async () => (await admin.describeQueue("ocr").catch(() => [])).length > 0,
    );
    await admin.users.create("ada", PASSWORD);
    await admin.acls.add(
      ["describe topic:scans", "describe group:ocr"].map((it) => allow("ada", it)),
    );
    await scene.open("queues/ocr");
    await scene.logIn("ada");
    await scene.sees("Delayed unknown");
    await admin.acls.add([allow("ada", "read topic:scans")]);
    await scene.sees("Delayed 1");
  },

  async "a removed failed job is closed, and a restored topic is not called lost"(scene) {
    const url = pathToFileURL(join(scene.directory, "backups")).href;
    const client = await scene.start({ config: { "remote.storage.url": url } });
    await failJobs(client, { jobs: 1 });
    await scene.open("queues/mails/mails?id=mail-0");
    await scene.press("Remove 1…");
    await scene.press("Remove");
    await scene.sees("failed, closed");
    await scene.look("failed-closed");
    const admin = client.admin();
    await admin.createTopic("bills", { partitions: 1 });
    await client.producer().send({ topic: "bills", value: "x" });
    await admin.backups.create();
    await admin.restoreTopic("bills", { as: "restored" });
    await scene.open("topics/restored");
    await scene.press(/^Delete/);
    await scene.sees("unless it has just been restored");
  },

  async "a stream shows its failing operator, beside one that the user may not read"(scene) {
    const root = await scene.startSecured();
    const admin = root.admin();
    await admin.createTopics(["rows", "out"].map((name) => ({ name, partitions: 1 })));
    await root.producer().send({ topic: "rows", value: "1" });
    for (const name of ["open", "closed"]) {
      const app = new Streams({ client: root, name, retry: { attempts: 1_000 } });
      app
        .stream("rows")
        .filter(() => assert.fail("no"))
        .to("out");
      const end = new AbortController();
      const running = app.run({ signal: end.signal });
      scene.atEnd(() => Promise.resolve(end.abort()).then(() => running));
    }
    await admin.users.create("ada", PASSWORD);
    const rights = ["read topic:open*", "describe topic:closed*", "describe group:open"];
    await admin.acls.add(rights.map((it) => allow("ada", it)));
    await scene.open("streams");
    await scene.logIn("ada");
    await scene.sees("closed is left out");
    assert.deepEqual(await scene.column("Stream applications", "Lag"), ["unknown"]);
    await admin.acls.add([allow("ada", "describe topic:rows")]);
    await scene.sees("retrying");
    await scene.look("streams");
    await scene.follow("open");
    await scene.sees("stuck at offset 0 of rows-0");
    await scene.look("stream-retrying");
  },

  async "a minute has all its records, also behind one that is two hours late"(scene) {
    const client = await scene.start();
    await client.admin().createTopic("events", { partitions: 1 });
    const startMs = Date.now() - 86_400_000;
    const timeOf = (at: number): number => startMs + at * 1_000 + (at === 1_040 ? 7_200_000 : 0);
    await client
      .producer()
      .send(times(3_000, (at) => ({ topic: "events", value: `${at}`, timestamp: timeOf(at) })));
    const [from, to] = [1_000, 1_060].map((at) => new Date(timeOf(at)).toISOString());
    await scene.open(`topics/events?from=${from}&to=${to}`);
    await scene.sees(/^59 shown.*partition 0 complete/);
    await scene.look("minute");
  },

  async "a live view has every partition of a burst, and the first records of a new topic"(scene) {
    const client = await scene.start();
    const admin = client.admin();
    await admin.createTopic("ticks", { partitions: 3 });
    await scene.open("topics/ticks?from=live");
    await until("the first record", async () => {
      await client.producer().send({ topic: "ticks", value: "probe" });
      return (await scene.page.getByText("probe").count()) > 0;
    });
    await client
      .producer()
      .send(times(3_000, (at) => ({ topic: "ticks", partition: at % 3, value: "x" })));
    await scene.sees(/2,000 of 3,0\d\d are here/);
    await scene.look("live");
    const rows = Object.groupBy(await scene.column("Records of ticks", "Part."), String);
    assert.deepEqual(
      times(3, (at) => (rows[at]?.length ?? 0) > 600),
      [true, true, true],
    );
    await admin.deleteTopic("ticks");
    await admin.createTopic("ticks", { partitions: 1 });
    await scene
      .client(scene.base.replace("http", "ws"))
      .producer()
      .send({ topic: "ticks", value: "the very first" });
    await scene.sees("the very first");
  },

  async "a topic names every holder, and a hold that ends on a full disk is shown"(scene) {
    const config = { "log.retention.check.interval.ms": "200" };
    const client = await scene.start({ config });
    const admin = client.admin();
    const queue = client.queue(defineQueue("orders", { retentionMs: 1_000, partitions: 6 }));
    await queue.ready();
    for (const [group, offsets] of Object.entries({
      export: [0, 0, 0, 0, 0, 100],
      audit: [100, 100, 100, 100, 100, 0],
    })) {
      await client.producer().send(
        times(300, (at) => ({
          topic: "orders",
          partition: at % 6,
          value: `"${"x".repeat(40_000)}"`,
        })),
      );
      await admin.alterGroupOffsets(
        group,
        offsets.map((offset, partition) => ({ topic: "orders", partition, offset })),
      );
    }
    void queue.work(() => undefined, { concurrency: 100 });
    await scene.open("topics/orders/partitions");
    await scene.sees("by the group audit");
    await scene.sees(/by the group export.* The same holder keeps/);
    await scene.sees(/Retention waits with .* in partitions 0–5/);
    await scene.look("holders");
    const disk = { bsize: MB, blocks: 2_000, bfree: 150, bavail: 150 };
    const statfs = mock.method(promises, "statfs", async () => disk);
    scene.atEnd(() => statfs.mock.restore());
    await scene.open("");
    await scene.page
      .getByText(/because a disk was filling up/)
      .first()
      .waitFor({ timeout: 90_000 });
    await scene.look("hold-ended");
    await scene.open("groups/export");
    await scene.sees("that export had not read");
    await scene.look("group-hold-ended");
  },
};
