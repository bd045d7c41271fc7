// The table of reads: what each reader makes of each control header, and of each state of a log.

import { setTimeout as sleep } from "node:timers/promises";
import { replaySealHeader, replayTargetHeader } from "@millrace/protocol";
import { createTestBroker } from "@millrace/testing";
import { vi } from "vitest";
import { type Cell, crossed, type Table } from "../table.js";
import { type Reader, readers, TOPIC } from "./readers.js";
import { Scene } from "./scene.js";

type Values = (string | null)[];

/** Something that happens to the key with the subject's name, after its value 1. */
interface Subject {
  write(scene: Scene, key: string): Promise<unknown>;
  /** Returns the values that it adds for a reader. */
  adds(reader: Reader): Values;
}

/** These headers steer writes and look-ups. Each reader gets their records. */
export const neutralHeaders = [
  "__append.id",
  "__append.mark",
  "__delay.max",
  "__dlq.errors.delivery.count",
  "__dlq.errors.group",
  "__dlq.errors.message",
  "__dlq.errors.offset",
  "__dlq.errors.partition",
  "__dlq.errors.stack",
  "__dlq.errors.store",
  "__dlq.errors.timestamp",
  "__dlq.errors.topic",
  "__dlq.record.timestamp",
  "__dlq.replay.first",
  "__dlq.replay.from",
  "__dlq.replay.of",
  "__dlq.replay.request",
  "__expires.after",
  "__job.error",
  "__job.follows",
  "__job.key",
  "__job.parent",
  "__job.priority",
  "__job.run",
  "__job.record",
  "__job.token",
  "__key_schema_id",
  "__placed.by.key",
  "__record.copy",
  "__record.id",
  "__record.mark",
  "__resent.as",
  "__schedule.at",
  "__send.at",
  "__send.id",
  "__schedule.id",
  "__step",
  "__value_schema_id",
];

const groups = Object.values(readers).flatMap(({ group }) => group ?? []);

const withHeader =
  (value: string): Subject["write"] =>
  (scene, key) =>
    scene.send([{ key, value: "2", headers: { [key]: value } }]);

function replay(key: string, topic: string, group: string) {
  const marks = [
    replayTargetHeader(topic, group),
    replaySealHeader(Buffer.from(key), Buffer.from("2")),
  ];
  return {
    key,
    value: "2",
    headers: Object.fromEntries(marks.map((mark) => [mark.key, Buffer.from(mark.value ?? [])])),
  };
}

const subjects: Record<string, Subject> = {
  // One record has them all, because each further key costs several connections and commands.
  "neutral headers": {
    write: (scene, key) =>
      scene.send([
        { key, value: "2", headers: Object.fromEntries(neutralHeaders.map((name) => [name, "1"])) },
      ]),
    adds: () => ["2"],
  },
  "__expires.at": {
    write: withHeader("1"),
    adds: ({ skipsExpired }) => (skipsExpired ? [] : ["2"]),
  },
  "__dlq.replay.for": {
    write: withHeader(`${TOPIC}/another`),
    adds: ({ group }) => (group ? [] : ["2"]),
  },
  "__dlq.replay.seal": {
    write: (scene, key) => scene.send(groups.map((group) => replay(key, TOPIC, group))),
    adds: ({ group, showsReplays }) =>
      groups.filter((each) => showsReplays || each === group).map(() => "2"),
  },
  "a replay that was forwarded from another topic": {
    write: (scene, key) => scene.send([replay(key, "elsewhere", "another")]),
    adds: () => ["2"],
  },
  "a tombstone": { write: (scene, key) => scene.send([{ key, value: null }]), adds: () => [null] },
  "an aborted transaction": {
    write: async (scene, key) => (await scene.openTransaction({ key, value: "2" })).abort(),
    adds: () => [],
  },
  "a dropped duplicate": {
    async write({ broker }, key) {
      const producer = broker.client().producer();
      for (const value of ["2", "3"]) {
        await producer.send({ topic: TOPIC, key, value, recordId: "once" });
      }
    },
    adds: () => ["2"],
  },
  // The scene has trimmed this key's first record.
  "a gap": { write: (scene, key) => scene.send([{ key, value: "2" }]), adds: () => ["2"] },
  "a value that its codec refuses": {
    write: (scene, key) => scene.send([{ key, value: "no JSON" }]),
    adds: ({ onInvalid }) =>
      ({ none: ["no JSON"], skip: [], fail: ["INVALID_RECORD"] })[onInvalid ?? "none"],
  },
};

function viewOf({ view }: Reader, added: Values): Values {
  if (view === "change") {
    return added.length > 0 ? ["VERSION_CONFLICT"] : [];
  }
  return ["1", ...added].slice(view === "last" ? -1 : 0);
}

const isLive = ({ view }: Reader): boolean => view === "live";

const withSubjects = Scene.shared(Object.keys(subjects), async (scene) => {
  await scene.broker
    .client()
    .admin()
    .deleteRecords(TOPIC, [{ partition: 0, beforeOffset: 1 }]);
  await scene.read(isLive);
  for (const [key, { write }] of Object.entries(subjects)) {
    await write(scene, key);
  }
  // This read waits for the marker of the abort.
  await scene.broker.client().key(TOPIC, "an aborted transaction").read();
  return await scene.finish();
});

const behindOwnTransaction = Scene.shared(["key"], async (scene) => {
  await scene.read(isLive);
  const transaction = await scene.openTransaction({ key: "key", value: "2" });
  await scene.send([{ key: "key", value: "3" }]);
  const waiting = scene.read(() => true);
  // The pause gives a reader that does not wait the time to show it.
  await sleep(2_000);
  const early = [...scene.seen].filter(([, { hasEnded }]) => hasEnded).map(([reader]) => reader);
  await transaction.commit();
  await waiting;
  return { scene: await scene.finish(), early };
});

const behindOtherTransaction = Scene.shared(["key"], async (scene) => {
  await scene.read(isLive);
  const transaction = await scene.openTransaction({ key: "other", value: "0" });
  await scene.send([{ key: "key", value: "2" }]);
  const waiting = scene.read(({ isByKey }) => !isByKey);
  await Promise.all([scene.read(() => true), sleep(2_000)]);
  const early = [...scene.seen].filter(([, { hasEnded }]) => hasEnded).map(([reader]) => reader);
  await transaction.commit();
  await waiting;
  return { scene: await scene.finish(), early };
});

const afterSwitchOver = Scene.shared(["key"], async (scene) => {
  await using mirror = await createTestBroker();
  const client = mirror.client();
  const key = client.key(TOPIC, "key");
  await client.admin().mirrors.create(TOPIC, { from: scene.broker.url });
  await vi.waitFor(() => key.read({ after: scene.versions.get("key") }), { timeout: 60_000 });
  await client.admin().mirrors.promote(TOPIC);
  scene.versions.set("key", (await key.append({ value: "2" }, { expect: "any" })).version);
  await scene.read(() => true);
  return scene;
});

function transactionCell(
  play: typeof behindOwnTransaction,
  reader: Reader,
  added: Values,
  waits: boolean,
): Cell {
  return {
    async run(sdk) {
      const { early, scene } = await play(sdk);
      return { values: scene.valuesOf(reader, "key"), waits: !early.includes(reader) };
    },
    expected: { values: viewOf(reader, added), waits },
  };
}

const columns: Record<string, (reader: Reader) => Cell> = {
  ...Object.fromEntries(
    Object.entries(subjects).map(([key, { adds }]) => [
      key,
      (reader: Reader): Cell => ({
        run: async (sdk) => (await withSubjects(sdk)).valuesOf(reader, key),
        expected: viewOf(reader, adds(reader)),
      }),
    ]),
  ),
  "an open transaction of the key": (reader) =>
    transactionCell(behindOwnTransaction, reader, ["2", "3"], true),
  "an open transaction of another key": (reader) =>
    transactionCell(behindOtherTransaction, reader, ["2"], isLive(reader) || !reader.isByKey),
  "a replaced cluster": (reader) => ({
    async run(sdk) {
      const { notes, values } = (await afterSwitchOver(sdk)).seenBy(reader);
      return { values: values["key"], isTold: /took over|"mayBeOutdated":true/.test(notes.join()) };
    },
    expected: { values: [reader.view === "change" ? "POLICY_VIOLATION" : "1"], isTold: true },
  }),
};

export const table: Table = crossed(readers, columns);
