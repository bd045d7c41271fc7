// The calls by key and by job, on a topic that has deleted records. Any topic with retention has.

import { silentLogger } from "@millrace/runtime";
import { createTestBroker } from "@millrace/testing";
import { crossed, testTable } from "./table.js";

const TOPIC = "carts";
const increment = (count = 0) => count + 1;
const json = (value) => JSON.parse(JSON.stringify(value));

/** The key "own" has the value 1. `before` runs while its record is there. */
const ways = {
  "conditional GET": {
    before: async ({ address }) => (await fetch(address)).headers.get("etag"),
    after: async ({ address }, etag) =>
      (await fetch(address, { headers: { "if-none-match": etag } })).status,
    kept: 304,
    expired: 200,
  },
  "table.update": {
    async before({ client }) {
      const table = client.table(TOPIC);
      await table.ready();
      return table;
    },
    after: (_, table) => table.update("own", increment),
    kept: 2,
    expired: 1,
  },
  "key.read": {
    after: async ({ key }) => (await key.read()).records.length,
    kept: 1,
    expired: 0,
  },
  "key.append": {
    before: async ({ key }) => (await key.latest()).version,
    after: ({ key }, expect) => key.append({ value: "2" }, { expect }).then(() => "stored"),
    kept: "stored",
    expired: "VERSION_CONFLICT",
  },
  "a job's state as JSON": {
    async before({ client, sdk }) {
      const queue = client.queue(sdk.defineQueue("jobs", { data: sdk.cbor() }));
      await queue.add({ account: 1n });
      const jobs = [{}, { delayMs: "1h" }].map((it) => queue.add({ account: 2n ** 60n }, it));
      return { queue, jobs: await Promise.all(jobs) };
    },
    async after({ client }, { jobs, queue }) {
      await client.admin().deleteRecords("jobs", [{ partition: 0, beforeOffset: 1 }]);
      return json(await Promise.all(jobs.map(({ jobId }) => queue.job(jobId)))).map(
        ({ data }) => data.account,
      );
    },
    kept: [String(2n ** 60n), String(2n ** 60n)],
  },
};

const afterDeleting = (beforeOffset, outcome) => (way) =>
  way[outcome] === undefined
    ? "It has no key."
    : {
        expected: way[outcome],
        async run(sdk) {
          await using broker = await createTestBroker();
          await using client = new sdk.Millrace({ bootstrap: broker.url, logger: silentLogger });
          const config = { "cleanup.policy": "compact,delete", "key.index": "true" };
          await client.admin().createTopic(TOPIC, { partitions: 1, config });
          await client
            .producer()
            .send(["other", "own"].map((key) => ({ topic: TOPIC, key, value: "1" })));
          const address = `${broker.url.replace(/^ws/, "http")}/v1/topics/${TOPIC}/keys/own`;
          const scene = { address, client, key: client.key(TOPIC, "own"), sdk };
          const held = await way.before?.(scene);
          await client.admin().deleteRecords(TOPIC, [{ partition: 0, beforeOffset }]);
          return await way.after(scene, held).catch((error) => error.code ?? error.name);
        },
      };

testTable(
  crossed(ways, {
    "another key's record is deleted": afterDeleting(1, "kept"),
    "its own record has expired": afterDeleting(2, "expired"),
  }),
);
