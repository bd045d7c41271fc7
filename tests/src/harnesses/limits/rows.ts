// The counts that docs/reference/limits.md bounds, and how to reach each. A new limit gets a row here,
// or in job-rows.ts or delayed-rows.ts.

import { defineQueue, type Millrace } from "millrace";
import { until } from "../../support/process/until.js";
import { each, expectCount, inBackground, inLists, type Row } from "./row.js";

const FLOW_PATIENCE = { pollMs: 50, timeoutMs: 120_000 };

/**
 * Starts a reader for each number, and resolves when a record has reached each. The returned check
 * sends again, and waits likewise.
 * @param atOnce with fewer than `count`, the readers start in waves, and must read what was sent before
 */
async function readers(
  { atOnce, count }: { readonly count: number; readonly atOnce?: number },
  start: (index: number, arrived: () => void) => Promise<unknown>,
  send: () => Promise<unknown>,
): Promise<() => Promise<void>> {
  const reached = new Set<number>();
  const untilReached = (size: number): Promise<void> =>
    until("the readers", () => reached.size === size, FLOW_PATIENCE).catch(() =>
      expectCount("readers with a record", reached.size, size),
    );
  for (let started = 0; started < count;) {
    const isFirst = started === 0;
    for (const end = Math.min(count, started + (atOnce ?? count)); started < end;) {
      const index = started++;
      inBackground(start(index, () => void reached.add(index)));
    }
    if (isFirst) {
      await send();
    }
    await untilReached(started);
  }
  return async () => {
    reached.clear();
    await send();
    await untilReached(count);
  };
}

const listGroups = (client: Millrace, count: number) => async (): Promise<void> =>
  expectCount("groups", (await client.admin().listGroups()).length, count);

export const rows: Readonly<Record<string, Row>> = {
  partitions: {
    limit: 10_000,
    async fill({ client }, count) {
      const admin = client.admin();
      await each(count / 100, 1, (index) =>
        admin.createTopic(`topic-${index}`, { partitions: 100 }),
      );
      const works = (): Promise<void> =>
        inLists(count, 100, (some) =>
          client.producer().send(
            some.map((index) => ({
              topic: `topic-${Math.floor(index / 100)}`,
              partition: index % 100,
              value: "x",
            })),
          ),
        );
      await works();
      return {
        list: async () => expectCount("topics", (await admin.describeTopics()).length, count / 100),
        works,
      };
    },
  },
  connections: {
    limit: 10_000,
    // The harness and health need some more than the default.
    flags: ["--set", "connections.max=10100"],
    async fill(rig, count) {
      const clients = Array.from({ length: count }, () => rig.connect());
      const works = (): Promise<void> =>
        each(count, 200, async (index) => clients[index]?.admin().listTopics());
      await works();
      return { list: () => rig.client.admin().describeStats({ include: ["clients"] }), works };
    },
  },
  queues: {
    limit: 2_000,
    async fill(rig, count) {
      const workers = rig.connect();
      const definitionOf = (index: number) => defineQueue(`tenant-${index}`);
      const queues = Array.from({ length: count }, (_, index) =>
        rig.client.queue(definitionOf(index)),
      );
      const works = await readers(
        { count },
        (index, arrived) => workers.queue(definitionOf(index)).work(arrived),
        () => each(count, 100, async (index) => queues[index]?.add(index)),
      );
      return { list: listGroups(rig.client, count), works };
    },
  },
  groups: {
    limit: 5_000,
    // A member has connections of its own.
    flags: ["--set", "connections.max=15000"],
    async fill(rig, count) {
      await rig.client.admin().createTopic("events", { partitions: 1 });
      const clients = Array.from({ length: Math.ceil(count / 50) }, () => rig.connect());
      const works = await readers(
        // One process stands in for all applications, and cannot open all their connections in time.
        { count, atOnce: 250 },
        async (index, arrived) =>
          clients[index % clients.length]
            ?.consumer({ group: `group-${index}`, topics: "events", from: "earliest" })
            .run(arrived),
        () => rig.client.producer().send({ topic: "events", value: "x" }),
      );
      return { list: listGroups(rig.client, count), works };
    },
  },
  // Groups without members may fill half of the groups' 256 MiB.
  "group-offsets": {
    limit: 180_000,
    async fill({ client }, count) {
      const admin = client.admin();
      await admin.createTopic("events", { partitions: 100 });
      const offsets = Array.from({ length: 100 }, (_, partition) => ({
        topic: "events",
        partition,
        offset: 0,
      }));
      await each(count / 100, 20, (index) => admin.alterGroupOffsets(`group-${index}`, offsets));
      return { list: listGroups(client, count / 100) };
    },
  },
  "queue-settings": {
    // Internal topics have settings too.
    limit: 199_900,
    async fill({ client }, count) {
      const { queues } = client.admin();
      await each(count, 200, (index) => queues.pause(`queue-${index}`));
      return {
        list: async () =>
          expectCount("pauses", Number((await queues.settings(`queue-${count - 1}`)).paused), 1),
      };
    },
  },
  "record-ids": {
    limit: 10_000_000,
    async fill({ client }, count) {
      await client.admin().createTopic("events", { partitions: 1 });
      const recordOf = (index: number) => ({
        topic: "events",
        value: "x",
        recordId: `id-${index}`,
      });
      await inLists(count, 2_000, (some) => client.producer().send(some.map(recordOf)));
      return {
        list: () => client.admin().findRecord({ topic: "events", recordId: "id-0" }),
        works: async () =>
          expectCount(
            "duplicates",
            Number((await client.producer().send(recordOf(0))).duplicate),
            1,
          ),
      };
    },
  },
  "followed-keys": {
    limit: 1_000_000,
    async fill(rig, count) {
      await rig.client
        .admin()
        .createTopic("accounts", { partitions: 1, config: { "key.index": "true" } });
      const clients = Array.from({ length: 10 }, () => rig.connect());
      const keysOf = (reader: number): string[] =>
        Array.from({ length: 1_000 }, (_, at) => `${reader}-${at}`);
      const works = await readers(
        { count: count / 1_000 },
        async (index, arrived) =>
          clients[index % clients.length]
            ?.consumer({ topics: "accounts", keys: keysOf(index), from: "earliest" })
            .run(arrived),
        () =>
          each(count / 1_000, 100, (index) =>
            rig.client.producer().send({ topic: "accounts", key: `${index}-0`, value: "x" }),
          ),
      );
      return { list: () => rig.client.key("accounts", "0-0").read(), works };
    },
  },
  tokens: {
    // No user may have more than are left for the others, so ten users reach this many of the 10,000.
    limit: 9_000,
    async fill({ client }, count) {
      const { tokens, users } = client.admin();
      await each(10, 1, (index) => users.create(`user-${index}`, "a password for this run"));
      await each(count, 50, (index) => tokens.create({ owner: `user-${index % 10}` }));
      return { list: async () => expectCount("tokens", (await tokens.list()).length, count) };
    },
  },
};
