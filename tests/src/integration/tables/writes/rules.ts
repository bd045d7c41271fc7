// The columns of the table of writes. Each rule is checked in the same manner for every way.

import { randomBytes } from "node:crypto";
import { partitionForKey } from "@millrace/protocol";
import type { ConsumerRecord } from "millrace";
import { loseBroker, OUT, recordsOf, type Scene } from "./scene.js";

export interface Written {
  readonly key?: Buffer;
  readonly value: Buffer;
  readonly headers?: readonly { readonly key: string; readonly value: Buffer }[];
  readonly timestamp?: number;
}

export interface Call {
  /** They go wherever the way takes options, or else into its record. */
  readonly options?: object;
  /** The way calls it as soon as its caller may reuse the bytes, if that is before its end. */
  readonly onReusable?: () => void;
}

export type Write = (record: Written, call: Call) => Promise<unknown>;

/** Returns the way's function. With `compression` it sets that option, if it needs one. */
export type Open = (scene: Scene, options: { compression?: "gzip" }) => Write | Promise<Write>;

export interface Traits {
  /** The fields that the way does not take. */
  readonly lacks?: readonly ("headers" | "timestamp")[];
}

interface Rule {
  readonly nodes?: number;
  readonly partitions?: number;
  readonly compression?: "gzip";
  readonly expected: unknown;
  run(scene: Scene, write: Write, traits: Traits): Promise<unknown>;
}

export const LIMIT = 20_000;
const range = (length: number): number[] => Array.from({ length }, (_, index) => index);
const keyed = (key: string, value: string | Buffer = key): Written => ({
  key: Buffer.from(key),
  value: Buffer.from(value),
});
const withHeader = (key: string, value: string): Written => ({
  ...keyed("a"),
  headers: [{ key, value: Buffer.from(value) }],
});
const noise = (): string => randomBytes(2 * LIMIT).toString("base64");

/** Resolves to "stored", or to whether the error has the text. */
const outcomeOf = (written: Promise<unknown>, text: RegExp = /./): Promise<string> =>
  written.then(
    () => "stored",
    (error) => (text.test(String(error)) ? "refused" : `refused with ${error}`),
  );

/** A registered send stores its text as JSON. */
const textOf = (record: ConsumerRecord): string | undefined => record.text()?.replaceAll('"', "");

const textsOf = async (scene: Scene): Promise<unknown[]> =>
  (await recordsOf(scene)).map((record) => textOf(record));

const keysOf = (partition: number): string[] =>
  range(600)
    .map(String)
    .filter((key) => partitionForKey(Buffer.from(key), 3) === partition);

export const rules = {
  "names the limit": {
    expected: ["refused", []],
    run: async (scene, write) => [
      await outcomeOf(write(keyed("a", noise()), {}), new RegExp(`\\b${LIMIT}\\b`)),
      await textsOf(scene),
    ],
  },
  compresses: {
    compression: "gzip",
    expected: ["stored", [3 * LIMIT]],
    run: async (scene, write) => [
      await outcomeOf(write(keyed("a", "x".repeat(3 * LIMIT)), {})),
      (await recordsOf(scene)).map((record) => textOf(record)?.length),
    ],
  },
  "keeps the bytes of its call": {
    expected: [["a", "a", "h"]],
    async run(scene, write, { lacks = [] }) {
      const record = withHeader("header", "h");
      const parts = [record.key, record.value, record.headers?.[0]?.value];
      const onReusable = (): void => parts.forEach((part) => void part?.fill("?"));
      await write(record, { onReusable }).then(onReusable);
      return (await recordsOf(scene)).map((it) => [
        it.keyText(),
        textOf(it),
        lacks.includes("headers") ? "h" : it.header("header"),
      ]);
    },
  },
  "spreads records without a key": {
    partitions: 2,
    expected: 2,
    async run(scene, write) {
      for (const _ of range(4)) {
        await write({ value: Buffer.from("v") }, {});
      }
      return new Set((await recordsOf(scene)).map(({ partition }) => partition)).size;
    },
  },
  "avoids a partition without a leader": {
    nodes: 3,
    partitions: 3,
    // The first record may go where the client still knows a leader.
    expected: true,
    async run(scene, write) {
      const lost = await loseBroker(scene);
      for (const _ of range(10)) {
        void outcomeOf(write({ value: Buffer.from("v") }, {}));
        await scene.settle();
      }
      return (
        (
          await recordsOf(
            scene,
            OUT,
            range(3).filter((it) => it !== lost),
          )
        ).length >= 9
      );
    },
  },
  "fails only the cause of a refusal": {
    expected: [
      ["stored", "stored", "refused", "stored"],
      ["a", "b", "d"],
    ],
    async run(scene, write, { lacks = [] }) {
      const refused = lacks.includes("timestamp")
        ? keyed("c", noise())
        : { ...keyed("c"), timestamp: 9e12 };
      const records = [keyed("a"), keyed("b"), refused, keyed("d")];
      const outcomes = await Promise.all(records.map((it) => outcomeOf(write(it, {}), /\bout\b/)));
      return [outcomes, (await textsOf(scene)).map(String).sort()];
    },
  },
  "leaves room for other partitions": {
    nodes: 3,
    partitions: 3,
    expected: 1,
    async run(scene, write) {
      await write(keyed("first"), {});
      const lost = await loseBroker(scene);
      for (const key of keysOf(lost).slice(0, 70)) {
        void outcomeOf(write(keyed(key), {}));
      }
      await scene.settle();
      const sound = (lost + 1) % 3;
      void outcomeOf(write(keyed(keysOf(sound)[0] as string, "sound"), {}));
      await scene.settle();
      return (await recordsOf(scene, OUT, [sound])).filter((it) => textOf(it) === "sound").length;
    },
  },
  "honours or refuses a transaction": {
    expected: [],
    async run(scene, write) {
      const failing = scene.client.transaction(async (transaction) => {
        await write(keyed("a"), { options: { transaction } });
        throw new Error("the receiver does not exist");
      });
      await outcomeOf(failing);
      return await textsOf(scene);
    },
  },
  "honours or refuses expect": {
    expected: ["refused", ["first"]],
    async run(scene, write) {
      await write(keyed("a", "first"), {});
      const second = write(keyed("a", "second"), { options: { expect: "none" } });
      return [await outcomeOf(second, /expect|already has records/), await textsOf(scene)];
    },
  },
  "takes a program's own fields": {
    expected: ["stored", ["a"]],
    async run(scene, write) {
      const options = { requestId: 17, transaction: { send() {}, commit() {} } };
      return [await outcomeOf(write(keyed("a"), { options })), await textsOf(scene)];
    },
  },
  "claims no forwarded append id": {
    expected: ["a", "paid"],
    async run(scene, write) {
      await write(withHeader("__append.id", "request-7"), {});
      await scene.settle();
      await scene.client
        .key(OUT, "a")
        .append({ value: "paid" }, { expect: "any", appendId: "request-7" });
      return await textsOf(scene);
    },
  },
  "inherits no expiry": {
    expected: ["a"],
    async run(scene, write) {
      await write(withHeader("__expires.at", "1"), {});
      return await textsOf(scene);
    },
  },
} satisfies Record<string, Rule>;

export type Column = keyof typeof rules;
export const ruleOf = (column: Column): Rule => rules[column];
