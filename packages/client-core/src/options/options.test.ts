import { isMillraceError } from "@millrace/protocol";
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import {
  integerFrom,
  listOf,
  numberFrom,
  objectWith,
  oneOf,
  optional,
  type Rule,
  trueOrFalse,
  withDefault,
} from "./option-rules.js";
import { type OptionTable, readOptions } from "./options.js";
import { nearestOf } from "./wording.js";

interface Options {
  readonly acks?: "all" | 0 | 1 | undefined;
  readonly lingerMs?: number | undefined;
  readonly maxInFlight?: number | undefined;
  readonly idempotent?: boolean | undefined;
  readonly signal?: { abort(): void } | undefined;
  readonly partitions?: readonly number[] | undefined;
}

const table = {
  acks: withDefault(oneOf("all", 0, 1), "all"),
  lingerMs: withDefault(numberFrom(0, 60), 5),
  maxInFlight: withDefault(integerFrom(1, 5), 5),
  idempotent: optional(trueOrFalse),
  signal: optional(objectWith<{ abort(): void }>("a signal", "abort")),
  partitions: withDefault(listOf(integerFrom(0, 9)), []),
} satisfies OptionTable<Options>;

const read = (options: unknown) =>
  readOptions(options as object, table, { transaction: "write later" });

describe("readOptions", () => {
  it("fills in the defaults", () => {
    expect(read({ lingerMs: undefined, unheardOf: undefined })).toEqual({
      acks: "all",
      lingerMs: 5,
      maxInFlight: 5,
      idempotent: undefined,
      signal: undefined,
      partitions: [],
    });
  });

  it("copies lists", () => {
    const partitions = [1, 2];
    const config = read({ partitions });
    partitions.push(3);
    expect(config.partitions).toEqual([1, 2]);
  });

  it.each([
    [{ lingerMs: "5" }, 'lingerMs: expected a number from 0 to 60, got "5"'],
    [{ lingerMs: Number.NaN }, "lingerMs: expected a number from 0 to 60, got NaN"],
    [{ lingerMs: 61 }, "lingerMs: expected a number from 0 to 60, got 61"],
    [{ maxInFlight: 1.5 }, "maxInFlight: expected an integer from 1 to 5, got 1.5"],
    [{ acks: -1 }, 'acks: expected "all", 0 or 1, got -1'],
    [{ acks: null }, 'acks: expected "all", 0 or 1, got null'],
    [{ idempotent: 1 }, "idempotent: expected true or false, got 1"],
    [{ signal: new Map() }, "signal: expected a signal, got a Map"],
    [{ partitions: "1" }, 'partitions: expected a list, got "1"'],
    [{ partitions: [1, [2]] }, "partitions[1]: expected an integer from 0 to 9, got an array"],
    [{ linger: 5 }, "linger: unknown option; did you mean lingerMs?"],
    [{ maxInflght: 5 }, "maxInflght: unknown option; did you mean maxInFlight?"],
    [undefined, "options: expected an object, got undefined"],
    ["acks", 'options: expected an object, got "acks"'],
    [5, "options: expected an object, got 5"],
  ])("refuses %o and says why", (options, message) => {
    expect(() => read(options)).toThrow(`INVALID_CONFIG_VALUE: ${message}`);
  });

  it.each([
    [{ transaction: {} }, "transaction: unknown option; write later"],
    [{ toString: 1 }, "toString: unknown option; there are acks, lingerMs, maxInFlight, "],
    [{ linger: 1, lingerMs: 5 }, "linger: unknown option"],
    [{ signalName: "SIGTERM" }, "signalName: unknown option"],
  ])("ignores %o with a warning", (options, message) => {
    const warnings: string[] = [];
    const hints = { transaction: "write later" };
    expect(readOptions(options, table, hints, (text) => warnings.push(text))).toEqual(read({}));
    expect(warnings).toEqual([expect.stringContaining(message)]);
  });

  it("refuses an option of another library, with its hint", () => {
    const hints = { ssl: "write wss://" };
    expect(() => readOptions({ ssl: true }, table, hints)).toThrow("write wss://");
  });

  it("survives getters that throw", () => {
    const options = {
      get lingerMs(): number {
        throw new Error("mine");
      },
    };
    expect(() => read(options)).toThrow("INVALID_CONFIG_VALUE: lingerMs: reading it failed");
    const signal = {
      get abort(): never {
        throw new Error("mine");
      },
    };
    expect(() => read({ signal })).toThrow("INVALID_CONFIG_VALUE: signal: reading it failed");
  });

  it("returns a configuration or throws a MillraceError, whatever comes", async () => {
    const value = fc.anything({
      withBigInt: true,
      withDate: true,
      withMap: true,
      withSparseArray: true,
    });
    const name = fc.oneof(fc.constantFrom(...Object.keys(table), "__proto__"), fc.string());
    await fc.assert(
      fc.property(fc.oneof(value, fc.dictionary(name, value)), (options) => {
        try {
          const { acks, lingerMs, maxInFlight } = read(options);
          expect(["all", 0, 1]).toContain(acks);
          expect(lingerMs).toBeTypeOf("number");
          expect(maxInFlight).toBeTypeOf("number");
        } catch (error) {
          expect(isMillraceError(error) && error.code).toBe("INVALID_CONFIG_VALUE");
        }
      }),
    );
  });
});

describe("OptionTable", () => {
  it("holds the table and the interface together", () => {
    // @ts-expect-error `size` has no rule.
    const missing = {} satisfies OptionTable<{ size?: number }>;
    // @ts-expect-error The interface has no `weight`.
    const extra = { weight: numberFrom(0, 1) } satisfies OptionTable<{ size?: number }>;
    const narrow: Rule<"a"> = oneOf("a");
    // @ts-expect-error The interface takes "b", too.
    const partial = { letter: narrow } satisfies OptionTable<{ letter?: "a" | "b" }>;
    // @ts-expect-error The interface does not take "b".
    const wide = { letter: oneOf("a", "b") } satisfies OptionTable<{ letter?: "a" }>;
    expect([missing, extra, partial, wide]).toHaveLength(4);
  });
});

describe("nearestOf", () => {
  it.each([
    ["brokes", "brokers"],
    ["BROKERS", "brokers"],
    ["clientID", "clientId"],
    ["timeout", "timeoutMs"],
    ["x", undefined],
    ["somethingElse", undefined],
    ["b".repeat(61), undefined],
  ])("takes %s for %s", (word, nearest) => {
    expect(nearestOf(word, ["brokers", "clientId", "timeoutMs"])).toBe(nearest);
  });
});
