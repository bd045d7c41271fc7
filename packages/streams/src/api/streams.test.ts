import { bytes, cbor, deadLetterHeaders, json } from "millrace";
import { describe, expect, it } from "vitest";
import { z } from "zod";
import { hopping, Streams, type StreamsOptions, session, testStreams, tumbling } from "../index.js";

const appWith = (options: Partial<StreamsOptions> = {}) =>
  new Streams({ name: "test", ...options });
const numbers = (app: Streams, topic = "in") => app.stream(topic, { value: z.number() });
const valuesOf = (records: readonly { value: unknown }[]) => records.map(({ value }) => value);
const header = (
  record: { headers: readonly { key: string; value: Uint8Array | null }[] },
  name: string,
) => new TextDecoder().decode(record.headers.find(({ key }) => key === name)?.value ?? undefined);
const failing = (code: string) => expect.objectContaining({ code });

describe("stateless operators", () => {
  it("map, filter, flatMap, merge and keyBy keep time and headers", () => {
    const app = appWith();
    numbers(app, "a")
      .merge(numbers(app, "b").flatMap(({ value }) => [value, value + 1]))
      .filter(({ value }) => value > 0)
      .map(({ value }) => value * 10)
      .keyBy("parity", ({ value }) => `k${value}`)
      .to("out");
    const tester = testStreams(app);
    tester.write("a", { value: 7, timestamp: 5, headers: [{ key: "trace", value: "t" }] });
    tester.write("b", { value: 0, timestamp: 6 });
    const out = tester.read("out");
    expect(out).toMatchObject([
      { key: "k70", value: 70, timestamp: 5 },
      { key: "k10", value: 10, timestamp: 6 },
    ]);
    expect(out.map((record) => header(record, "trace"))).toEqual(["t", ""]);
    expect(tester.read("out")).toEqual([]);
  });

  it("keeps keys apart that differ in any byte", () => {
    const app = appWith();
    app
      .stream("in", { key: bytes() })
      .window(tumbling({ sizeMs: 10, graceMs: 0 }))
      .count("n")
      .final()
      .to("out");
    const tester = testStreams(app);
    const keys = [[], [0], [1], [1, 65], [0xff], [0xfe], [0xef, 0xbb, 0xbf], [124]];
    for (const key of keys) {
      tester.write("in", { key: Uint8Array.from(key), value: 1 });
    }
    tester.advance(30_000);
    const out = tester.read<unknown, Uint8Array>("out");
    expect(out.map(({ key }) => [...key]).sort()).toEqual(keys.toSorted());
  });
});

describe("tables", () => {
  it("joins with the current row, and with none after a tombstone", () => {
    const app = appWith();
    const names = app.table("names", { value: z.string().transform((name) => name.length) });
    numbers(app)
      .join(names, (_, length) => length ?? "none")
      .to("out");
    names.updates().to("changes");
    const tester = testStreams(app);
    for (const value of ["Ada", "Grace", null]) {
      tester.write("names", { key: "a", value });
      tester.write("in", { key: "a", value: 1 });
    }
    expect(valuesOf(tester.read("out"))).toEqual([3, 5, "none"]);
    expect(valuesOf(tester.read("changes"))).toEqual([3, 5, null]);
  });

  it("joins one table under two keys, and with an aggregate", () => {
    const app = appWith();
    const cities = app.table("cities", { value: z.string() });
    const trips = app.stream("trips", { value: z.string() });
    trips
      .join(trips.count("visits"), ({ value }, visits) => ({ to: value, visits }))
      .join(cities, ({ value }, from) => ({ ...value, from }))
      .keyBy("by-end", ({ value }) => value.to)
      .join(cities, ({ value }, to) => `${value.from}-${to}`)
      .window(tumbling({ sizeMs: 10, graceMs: 0 }))
      .reduce("last", (_, value) => value)
      .final()
      .to("out");
    const tester = testStreams(app);
    tester.write("cities", { key: "o", value: "Oslo" });
    tester.write("cities", { key: "r", value: "Rome" });
    tester.write("trips", { key: "o", value: "r", timestamp: 1 });
    tester.write("trips", { key: "o", value: "r", timestamp: 10 });
    expect(valuesOf(tester.read("out"))).toEqual([{ start: 0, end: 10, result: "Oslo-Rome" }]);
  });
});

describe("windows", () => {
  it("closes a window exactly at its end plus the grace, and sets late records aside", () => {
    const app = appWith();
    const counts = numbers(app)
      .window(tumbling({ sizeMs: 10, graceMs: 5 }))
      .late("late")
      .count("n");
    counts.final().to("final");
    counts.updates().to("updates");
    const tester = testStreams(app);
    for (const timestamp of [0, 14, 9]) {
      tester.write("in", { key: "a", value: timestamp, timestamp });
    }
    expect(tester.read("final")).toEqual([]);
    tester.write("in", { key: "b", value: 15, timestamp: 15 });
    tester.write("in", { key: "a", value: 8, timestamp: 8 });
    expect(tester.read("final")).toMatchObject([
      { key: "a", value: { start: 0, end: 10, result: 2 }, timestamp: 9 },
    ]);
    expect(tester.read("updates")).toHaveLength(4);
    expect(valuesOf(tester.read("late"))).toEqual([8]);
    expect(tester.counters.late).toBe(1);
  });

  it("adds a record to the hopping windows that are still open", () => {
    const app = appWith();
    numbers(app)
      .window(hopping({ sizeMs: 30, advanceMs: 10, graceMs: 0 }))
      .count("n")
      .updates()
      .to("out");
    const tester = testStreams(app);
    tester.write("in", { key: "b", value: 1, timestamp: 110 });
    tester.read("out");
    tester.write("in", { key: "a", value: 1, timestamp: 105 });
    expect(valuesOf(tester.read("out"))).toMatchObject([{ start: 90 }, { start: 100 }]);
  });

  it("emits the last window of a quiet stream, also behind a keyBy", () => {
    const app = appWith();
    numbers(app)
      .keyBy("all", () => "k")
      .window(tumbling({ sizeMs: 60_000, graceMs: 0 }))
      .count("n")
      .final()
      .to("out");
    const tester = testStreams(app);
    tester.write("in", { value: 1, timestamp: 0 });
    tester.advance(59_999);
    expect(tester.read("out")).toEqual([]);
    tester.advance(1);
    expect(valuesOf(tester.read("out"))).toEqual([{ start: 0, end: 60_000, result: 1 }]);
  });

  it("merges the sessions that a record connects, and retracts them", () => {
    const app = appWith();
    const counts = numbers(app)
      .window(session({ gapMs: 10, graceMs: 20 }))
      .count("n");
    counts.updates().to("updates");
    counts.final().to("final");
    const tester = testStreams(app);
    for (const timestamp of [0, 20, 10, 51, 5]) {
      tester.write("in", { key: "a", value: 1, timestamp });
    }
    expect(valuesOf(tester.read("updates")).slice(2, 5)).toEqual([
      { start: 0, end: 0, result: null },
      { start: 20, end: 20, result: null },
      { start: 0, end: 20, result: 3 },
    ]);
    expect(valuesOf(tester.read("final"))).toEqual([{ start: 0, end: 20, result: 3 }]);
    expect(tester.counters.late).toBe(1);
  });

  it("closes more windows at once than one commit holds", () => {
    const app = appWith();
    numbers(app)
      .window(hopping({ sizeMs: 10_000, advanceMs: 1, graceMs: 0 }))
      .count("n")
      .final()
      .to("out");
    const tester = testStreams(app);
    tester.write("in", { key: "a", value: 1, timestamp: 10_000 });
    tester.advance(60_000);
    expect(tester.read("out")).toHaveLength(10_000);
  });
});

describe("joins of two streams", () => {
  it("emits pairs at once, and unmatched records when their window has closed", () => {
    const app = appWith();
    const options = { withinMs: 10, graceMs: 5, late: "late" };
    numbers(app, "l")
      .leftJoinWithin("j", numbers(app, "r"), options, (l, r) => [l.value, r?.value ?? null])
      .to("out");
    const tester = testStreams(app);
    const write = (topic: string, key: string, time: number) =>
      tester.write(topic, { key, value: time, timestamp: time });
    write("l", "a", 100);
    write("l", "b", 100);
    write("r", "a", 110);
    write("r", "a", 111);
    write("l", "c", 116);
    expect(valuesOf(tester.read("out"))).toEqual([[100, 110]]);
    write("r", "d", 116);
    write("r", "b", 100);
    expect(valuesOf(tester.read("out"))).toEqual([[100, null]]);
    expect(valuesOf(tester.read("late"))).toEqual([100]);
  });

  it("joins a record that is out of order by up to its window, with the oldest partner", () => {
    const app = appWith();
    numbers(app, "l")
      .joinWithin("j", numbers(app, "r"), { withinMs: 10, graceMs: 0 }, (l, r) => [
        l.value,
        r.value,
      ])
      .to("out");
    const tester = testStreams(app);
    const write = (topic: string, key: string, time: number) =>
      tester.write(topic, { key, value: time, timestamp: time });
    write("r", "a", 109);
    write("l", "other", 129);
    write("r", "another", 129);
    write("l", "a", 119);
    write("l", "a", 118);
    expect(valuesOf(tester.read("out"))).toEqual([[119, 109]]);
    expect(tester.counters.late).toBe(1);
  });
});

describe("process", () => {
  it("expires state in event time", () => {
    const app = appWith();
    app.stream("payments").process("seen", (payment, { state, send }) => {
      if (state.get() === undefined) {
        state.set(true, { ttlMs: 100 });
        send({ topic: "once", key: payment.key, value: payment.value });
      }
    });
    const tester = testStreams(app);
    for (const timestamp of [0, 99, 100]) {
      tester.write("payments", { key: "a", value: { timestamp }, timestamp });
    }
    expect(valuesOf(tester.read("once"))).toEqual([{ timestamp: 0 }, { timestamp: 100 }]);
  });

  it("fires a key's latest timer once, before later records", () => {
    const app = appWith();
    numbers(app)
      .process<number, string>(
        "silence",
        ({ timestamp, value }, { state, timer }) => {
          state.set(value);
          timer.set(timestamp + 10);
          return [`saw ${value}`];
        },
        {
          onTimer: ({ key, timestamp }, { state }) => [
            `${key} quiet at ${timestamp} after ${state.get()}`,
          ],
        },
      )
      .to("out");
    const tester = testStreams(app);
    for (const timestamp of [0, 5, 50]) {
      tester.write("in", { key: "a", value: timestamp, timestamp });
    }
    expect(valuesOf(tester.read("out"))).toEqual([
      "saw 0",
      "saw 5",
      "a quiet at 15 after 5",
      "saw 50",
    ]);
  });
});

describe("failures", () => {
  const listApp = (options: Partial<StreamsOptions>, isFailing: (value: number) => boolean) => {
    const app = appWith(options);
    const input = numbers(app);
    input.count("n").updates().to("counts");
    input
      .aggregate(
        "list",
        (): number[] => [],
        (list, { value }) => {
          list.push(value);
          if (isFailing(value)) {
            throw new Error("no");
          }
          return list;
        },
      )
      .updates()
      .to("lists");
    return testStreams(app);
  };

  it("leaves no state and no output of a record that goes to the dead-letter topic", () => {
    const tester = listApp({ deadLetter: "dead" }, (value) => value === 2);
    for (const value of [1, 2, new TextEncoder().encode('"text"'), 3]) {
      tester.write("in", { key: "a", value });
    }
    tester.write("in", { value: 4 });
    expect(valuesOf(tester.read("counts"))).toEqual([1, 2]);
    expect(valuesOf(tester.read("lists"))).toEqual([[1], [1, 3]]);
    const letters = tester.read("dead");
    expect(valuesOf(letters)).toEqual([2, "text", 4]);
    expect(letters.map((letter) => header(letter, deadLetterHeaders.offset))).toEqual([
      "1",
      "2",
      "4",
    ]);
  });

  it("retries after the backoff, and keeps the order", () => {
    let failures = 2;
    const tester = listApp({ retry: { attempts: 3, backoffMs: 100 } }, () => failures-- > 0);
    tester.write("in", { key: "a", value: 1 });
    tester.write("in", { key: "a", value: 2 });
    tester.advance(250);
    expect(tester.read("lists")).toEqual([]);
    tester.advance(100);
    expect(valuesOf(tester.read("lists"))).toEqual([[1], [1, 2]]);
    expect(valuesOf(tester.read("counts"))).toEqual([1, 2]);
  });

  it("does not retry a record that cannot be decoded", () => {
    const tester = listApp({ retry: { attempts: 3 } }, () => false);
    expect(() => tester.write("in", { key: "a", value: Uint8Array.of(0xff) })).toThrow(
      failing("INVALID_RECORD"),
    );
  });

  it("sets aside only the window whose result fails", () => {
    const app = appWith({ deadLetter: "dead", retry: { attempts: 2 } });
    const results = numbers(app)
      .window(tumbling({ sizeMs: 10, graceMs: 0 }))
      .count("n")
      .final();
    results.map(({ key }) => (key === "a" ? Number.NaN : key)).to("out");
    const tester = testStreams(app);
    tester.write("in", { key: "a", value: 1 });
    tester.write("in", { key: "b", value: 1 });
    tester.advance(30_000);
    tester.advance(1_000);
    expect(valuesOf(tester.read("out"))).toEqual(["b"]);
    expect(tester.read("dead")).toMatchObject([{ key: "0|a", value: 1 }]);
  });

  it("refuses state that JSON would alter, and stores it with a serde", () => {
    const testerWith = (options: object) => {
      const app = appWith();
      numbers(app)
        .aggregate(
          "set",
          () => new Set<number>(),
          (set, { value }) => set.add(value),
          options,
        )
        .updates()
        .map(({ value }) => value.size)
        .to("out");
      return testStreams(app);
    };
    expect(() => testerWith({}).write("in", { key: "a", value: 1 })).toThrow(/Set/);
    const tester = testerWith({ state: cbor() });
    for (const value of [1, 1, 2]) {
      tester.write("in", { key: "a", value });
    }
    expect(valuesOf(tester.read("out"))).toEqual([1, 1, 2]);
  });

  it.each([Number.NaN, -5, 1.5])("refuses the event time %d", (time) => {
    const app = appWith();
    app.stream("in", { timestamp: () => time }).to("out");
    expect(() => testStreams(app).write("in", { value: 1 })).toThrow(failing("INVALID_RECORD"));
  });
});

it.each<[string, (app: Streams) => unknown]>([
  ["an async function", (app) => numbers(app).map(async () => 1)],
  ["a repeated store name", (app) => [numbers(app, "a").count("n"), numbers(app, "b").count("n")]],
  ["a topic that is read twice", (app) => [numbers(app), numbers(app)]],
  ["a reserved keyBy name", (app) => numbers(app).keyBy("changelog", () => "")],
  ["another application's table", (app) => numbers(app).join(appWith().table("t"), () => 1)],
  ["gaps between windows", () => hopping({ sizeMs: 10, advanceMs: 11, graceMs: 0 })],
  ["a misspelt option", () => tumbling({ sizeMs: 10, graceMS: 1 } as never)],
  [
    "sessions without merge",
    (app) =>
      numbers(app)
        .window(session({ gapMs: 1, graceMs: 0 }))
        .aggregate(
          "s",
          () => 0,
          () => 0,
          {} as never,
        ),
  ],
  [
    "an operator after the start",
    (app) => [app.stream("a", { value: json() }), testStreams(app), numbers(app)],
  ],
])("refuses %s", (_, build) => {
  expect(() => build(appWith())).toThrow(
    expect.objectContaining({ code: expect.stringMatching(/^INVALID_/) }),
  );
});

it("refuses to read a topic that the application cannot write", () => {
  const app = appWith({ deadLetter: "dead" });
  numbers(app).count("n").updates().to("out");
  const tester = testStreams(app);
  expect([tester.read("out"), tester.read("dead")]).toEqual([[], []]);
  expect(() => tester.read("uot")).toThrow(failing("INVALID_ARGUMENT"));
});

it("counts the calendar days of a time zone", () => {
  const app = new Streams({ name: "daily" });
  const windows = tumbling({ sizeMs: "1d", graceMs: 0, timeZone: "Europe/Berlin" });
  app.stream("in").window(windows).count("n").final().to("out");
  const tester = testStreams(app);
  const [start, end] = ["2026-03-29T00:00+01:00", "2026-03-30T00:00+02:00"].map(Date.parse);
  for (const timestamp of [start, end - 1, end, end - 1]) {
    tester.write("in", { key: "a", value: 1, timestamp });
  }
  expect(tester.read("out")).toMatchObject([
    { value: { start, end, result: 2 }, timestamp: end - 1 },
  ]);
  expect(tester.counters.late).toBe(1);
});

it.each([
  [/graceMs: 0, which needs no reset/, () => tumbling({ sizeMs: 1 } as never)],
  [/graceMs is required/, () => hopping({ sizeMs: 2, advanceMs: 1 } as never)],
  [/graceMs is required/, () => session({ gapMs: 1 } as never)],
  [
    /graceMs is required/,
    () => {
      const stream = new Streams({ name: "app" }).stream("in");
      stream.joinWithin("j", stream, { withinMs: 1 } as never, () => 0);
    },
  ],
  [/one day/, () => tumbling({ sizeMs: "1h", graceMs: 0, timeZone: "Europe/Berlin" })],
  [/IANA/, () => tumbling({ sizeMs: "1d", graceMs: 0, timeZone: "Berlin" })],
  [/Europe\/London/, () => tumbling({ sizeMs: "1d", graceMs: 0, timeZone: "BST" })],
])("refuses a window or a join with %s", (message, build) => {
  expect(build).toThrow(message);
});
