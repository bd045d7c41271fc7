// One table of typed forms for each kind of value, against every place that takes that kind.

import { duration, millisecondsOf, plainSetting, zoneDoubt } from "@millrace/client-core";
import { silentLogger } from "@millrace/runtime";
import { createTestBroker, type TestBroker } from "@millrace/testing";
import { defineQueue } from "millrace";
import { afterAll, beforeAll, describe, expect, it, vi } from "vitest";
import { createProgram } from "../../../../packages/cli/dist/program.js";
import { typedMoment } from "../../../../packages/dashboard/src/page/data/typed-time.js";
import { captureTerminal } from "../../support/cli/in-process.js";
import { millrace } from "../../support/cli/millrace.js";

const REFUSED = "refused";
const notes: string[] = [];
const { terminal } = captureTerminal([], {});
terminal.note = (line) => void notes.push(line);
const program = await createProgram({
  terminal,
  env: {},
  defaults: {},
  signal: new AbortController().signal,
});

/** Every option and argument of the CLI, named like `produce --ttl <duration>`. */
const inputsOf = (command, path = "") => [
  ...[...command.options, ...command.registeredArguments].map((input) => ({
    name: `${path}${input.flags ?? `<${input.name()}>`}`,
    parse: input.parseArg,
  })),
  ...command.commands.flatMap((child) => inputsOf(child, `${path}${child.name()} `)),
];

function inCli(pattern, { text = (form) => form, value = (parsed) => parsed } = {}) {
  const inputs = inputsOf(program).filter(({ name }) => pattern.test(name));
  expect(inputs, String(pattern)).not.toEqual([]);
  return Object.fromEntries(
    inputs.map(({ name, parse }) => [name, (form) => value(parse(text(form)))]),
  );
}

/** A text that stays a text is refused by the broker. */
const inSetting = (key) => ({ [key]: (form) => Number(plainSetting(key, form)) });
const timestampOf = { value: (position) => position.timestamp };
const NINE = Date.UTC(2026, 2, 2, 9);

const kinds = {
  duration: {
    forms: {
      "90s": 90_000,
      "1.5 min": 90_000,
      "1m30s": 90_000,
      PT1M30S: 90_000,
      "90000": 90_000,
      "1M": REFUSED,
      "1y": REFUSED,
      soon: REFUSED,
    },
    places: {
      ...inCli(/<(duration|ms)>$/),
      ...inSetting("retention.ms"),
      "options of the SDK": (form) => duration((ms) => ms)(form, "timeoutMs"),
      "arguments of the SDK": (form) => millisecondsOf(form, "timeoutMs"),
    },
  },
  count: {
    forms: {
      "1500": 1500,
      "1_500": 1500,
      "1,500": 1500,
      "1.5k": 1500,
      "1.500": REFUSED,
      "1.5": REFUSED,
      "1,5": REFUSED,
      many: REFUSED,
    },
    places: {
      ...inCli(
        /^(?!start|dev|.*(--seconds|--partition |--node|--replica |--version)).*<(n|count)>$|trim --before/,
      ),
      ...inCli(/^consume .*--from|reset-offsets --to /, {
        text: (form) => `offset:${form}`,
        value: ({ offset }) => offset,
      }),
      ...inCli(/^queues limit <rate>/, {
        text: (form) => `${form}/s`,
        value: ({ max, perMs }) => (perMs === 1000 ? max : Number.NaN),
      }),
    },
  },
  size: {
    forms: {
      "2048": 2048,
      "2KiB": 2048,
      "2 ki": 2048,
      "0.5MiB": 524_288,
      "2.048": REFUSED,
      "1.5": REFUSED,
      "2 bits": REFUSED,
    },
    places: { ...inCli(/<bytes>$/), ...inSetting("retention.bytes") },
  },
  bandwidth: {
    forms: { "2KiB/s": 2048, "2 KiB / s": 2048, "2KiB/h": REFUSED },
    places: {
      ...inCli(/--bandwidth/),
      ...inCli(/^quotas set <limit>/, {
        text: (form) => `producer_byte_rate=${form}`,
        value: ([[, bytes]]) => bytes,
      }),
      ...inSetting("replica.move.bytes.per.second"),
    },
  },
  rate: {
    forms: {
      "10/s": "10/1000",
      "10 / s": "10/1000",
      "500/15m": "500/900000",
      "0.5/s": "1/2000",
      "1.5/s": "3/2000",
      "1.000/h": REFUSED,
      "0/s": REFUSED,
      "5/month": REFUSED,
    },
    places: {
      ...inCli(/^queues limit <rate>/, { value: ({ max, perMs }) => `${max}/${perMs}` }),
      "share.rate.limit": (form) => plainSetting("share.rate.limit", form),
      defineQueue: (form) => {
        const { max, perMs } = defineQueue("emails", { limit: form }).limit;
        return `${max}/${perMs}`;
      },
    },
  },
  moment: {
    forms: {
      "2026-03-02T09:00Z": NINE,
      "2026-03-02 09:00:00 UTC": NINE,
      "2026-03-02 10:00:00 +0100": NINE,
      "2026-03-02 9:00": new Date(2026, 2, 2, 9).getTime(),
      [NINE / 1000]: NINE,
      [NINE]: NINE,
      "05.03.2026": REFUSED,
      "2026-06-31": REFUSED,
      "2026-03-02 09:00 CST": REFUSED,
      "3600": REFUSED,
    },
    places: {
      ...inCli(/<time>$/),
      ...inCli(/^(consume|audit) .*--from|reset-offsets --to /, timestampOf),
      dashboard: (form) => typedMoment(form, false),
    },
  },
};

function outcomeOf(read, form) {
  try {
    const value = read(form);
    return Number.isNaN(value) ? REFUSED : value;
  } catch (error) {
    expect(error).not.toBeInstanceOf(TypeError);
    return REFUSED;
  }
}

describe.each(Object.entries(kinds))("a %s", (_, { forms, places }) => {
  it.each(Object.keys(places))("in %s", (place) => {
    const outcomes = Object.keys(forms).map((form) => [form, outcomeOf(places[place], form)]);
    expect(Object.fromEntries(outcomes)).toEqual(forms);
  });
});

function readWithNotes(pattern, form) {
  return Object.values(inCli(pattern)).map((read) => {
    notes.length = 0;
    return [read(form), notes.join()];
  });
}

it.each([
  [/<duration>$/, "3600", 3600, /3600 milliseconds/],
  [/<duration>$/, "3600s", 3_600_000, /^$/],
  [/<ms>$/, "5", 5, /^$/],
  [/<bytes>$/, "1MB", 1_000_000, /means 1000000 bytes/],
  [/<bytes>$/, "1M", 1_048_576, /means 1048576 bytes/],
])("%s reads %s as %s, with the note %s", (pattern, form, value, note) => {
  for (const outcome of readWithNotes(pattern, form)) {
    expect(outcome).toEqual([value, expect.stringMatching(note)]);
  }
});

it.each([
  [/--deliver-at/, "09:00", 3, 9],
  [/--deliver-at/, "18:00", 2, 18],
  [/--deliver-at/, "tomorrow 9:00", 3, 9],
  [/--at /, "09:00", 2, 9],
  [/--at /, "18:00", 1, 18],
])("at noon of 2 March, %s reads %s as day %s, hour %s", (pattern, form, day, hour) => {
  const now = vi.spyOn(Date, "now").mockReturnValue(new Date(2026, 2, 2, 12).getTime());
  try {
    for (const outcome of readWithNotes(pattern, form)) {
      expect(outcome).toEqual([
        new Date(2026, 2, day, hour).getTime(),
        expect.stringContaining(`2026-03-0${day}`),
      ]);
    }
  } finally {
    now.mockRestore();
  }
});

it("refuses 10m where it could be a time or a number of records", () => {
  const places = {
    ...inCli(/trim --before/),
    ...inCli(/^(consume|audit) .*--from/, { text: (form) => `last:${form}` }),
    ...inCli(/reset-offsets --to /, { text: (form) => `offset:${form}` }),
  };
  for (const read of Object.values(places)) {
    expect(() => read("10m")).toThrow(/minutes or millions/);
  }
});

it.each(["retention.bytes", "retention.ms", "leader.replication.throttled.rate"])(
  "%s keeps Kafka's largest number",
  (key) => {
    expect(plainSetting(key, "9223372036854775807")).toBe("9223372036854775807");
  },
);

it("names the zone that Intl takes for each abbreviation", () => {
  const letters = [..."ABCDEFGHIJKLMNOPQRSTUVWXYZ"];
  const names = letters.flatMap((first) => letters.map((second) => `${first}${second}T`));
  const clocksIn = (timeZone) =>
    [0, 6].map((month) => new Date(Date.UTC(2026, month)).toLocaleString("en", { timeZone }));
  const doubted = names.filter((name) => zoneDoubt(name) !== undefined);
  expect(doubted).toContain("IST");
  for (const name of doubted) {
    const [, reading] = /read as ([\w/]+)/.exec(zoneDoubt(name).text);
    expect(clocksIn(reading), name).toEqual(clocksIn(name));
  }
});

describe("with a broker", () => {
  const warnings: string[] = [];
  const logger = {
    ...silentLogger,
    warn: (_, message) => warnings.push(message),
    child: () => logger,
  };
  let broker: TestBroker;
  let client: ReturnType<TestBroker["client"]>;
  const run = (...words) => millrace([...words, "-b", broker.url], { input: "a\n" });
  const upsert = (...words) => run("schedules", "upsert", "digest", "--topic", "chores", ...words);

  beforeAll(async () => {
    const config = { "deduplication.window.ms": "1s" };
    broker = await createTestBroker({
      topics: [{ name: "orders", config }, "chores"],
      config: { "log.retention.ms": "7d" },
    });
    client = broker.client({ logger });
  });
  afterAll(() => broker.close());

  it("the test broker takes units", async () => {
    const { entries } = await client
      .admin()
      .describeConfig({ topic: "orders" }, { keys: ["deduplication.window.ms", "retention.ms"] });
    expect(entries.map(({ value }) => value).sort()).toEqual(["1000", "604800000"]);
  });

  it("a search by time takes a Date, and refuses seconds", async () => {
    await client.producer().send({ topic: "orders", value: "a", timestamp: Date.now() - 60_000 });
    const count = async (options, until) => {
      let records = 0;
      for await (const _ of client.consumer({ topics: "orders", ...options }).records({ until })) {
        records += 1;
      }
      return records;
    };
    const searches = {
      "until.timestamp": (timestamp) => count({ from: "earliest" }, { timestamp }),
      "from.timestamp": async (timestamp) => 1 - (await count({ from: { timestamp } }, "end")),
      "at.timestamp": async (timestamp) =>
        (await client.admin().listOffsets("orders", { timestamp }))[0].offset ?? 1,
      "to.timestamp": async (timestamp) =>
        (await client.admin().planGroupMove("g", { timestamp }, { topic: "orders" }))[0].newOffset,
    };
    for (const [name, recordsBefore] of Object.entries(searches)) {
      expect(await recordsBefore(new Date()), name).toBe(1);
      await expect(recordsBefore(Math.floor(Date.now() / 1000))).rejects.toThrow(
        `${name}: the number looks like Unix seconds`,
      );
      await expect(recordsBefore("2026-03-02")).rejects.toThrow(/new Date/);
    }
  });

  it("deliverAt names the remedy for a text and for seconds", async () => {
    const send = async (deliverAt) =>
      client.producer().send({ topic: "chores", value: "a", deliverAt });
    const move = async (deliverAt) =>
      client.admin().scheduled.reschedule({ topic: "chores", recordId: "a" }, { deliverAt });
    for (const place of [send, move]) {
      await expect(place("2026-12-29T10:00:00Z")).rejects.toThrow(/new Date/);
      await expect(place(NINE / 1000)).rejects.toThrow(/multiply seconds/);
    }
  });

  it("config set refuses a wrong value or broker before it asks for a confirmation", async () => {
    const wrong = await run("config", "set", "log.retention.ms=soon");
    expect(wrong).toMatchObject({ code: 1, stderr: expect.stringMatching(/INVALID_CONFIG/) });
    expect(wrong.stderr).not.toMatch(/can delete/);
    const { stderr } = await run("config", "set", "log.level=debug", "--node", "9");
    expect(stderr).toMatch(/millrace brokers list/);
  });

  it("produce says that a time has passed", async () => {
    const { stderr } = await run("produce", "chores", "--deliver-at", "2020-01-01T00:00Z");
    expect(stderr).toMatch(/has passed/);
    expect(stderr).not.toMatch(/delayed/);
  });

  it.each([
    ["0 9 * * *", "BST", /Asia\/Dhaka.*Europe\/London/],
    ["0 8 * * ? *", "UTC", /EventBridge/],
    ["* /5 * * * *", "UTC", /space before/],
    ["0 8, 20 * * *", "UTC", /a space ends a field/],
    ["0 8 * * TUESDAY", "UTC", /write TUE/],
  ])("a schedule of %s in %s is refused with its cause", async (cron, zone, cause) => {
    const { code, stderr } = await upsert("--cron", cron, "--time-zone", zone);
    expect(code).not.toBe(0);
    expect(stderr).toMatch(cause);
  });

  it("an upsert shows three runs, and health names an abbreviated zone until it is replaced", async () => {
    const { stderr, stdout } = await upsert("--cron", "0 0 9 * * ?", "--time-zone", "IST");
    expect(new Set(`${stdout}${stderr}`.match(/\d{4}-\d\d-\d\d/g)).size).toBe(3);
    expect(stderr).toMatch(/read as Asia\/Kolkata/);
    const health = await run("cluster", "health", "--strict");
    expect(health).toMatchObject({ code: 0, stdout: expect.stringMatching(/"digest": IST/) });
    await upsert("--cron", "0 9 * * *", "--time-zone", "Asia/Kolkata");
    expect((await run("cluster", "health")).stdout).not.toMatch(/digest/);
  });

  it("health finds an abbreviated zone behind a thousand other schedules", async () => {
    const { schedules } = client.admin();
    const topic = "many-schedules";
    await client.admin().createTopic(topic);
    const daily = { topic, cron: "0 9 * * *", value: "x" };
    const ids = Array.from({ length: 1_000 }, (_, index) => `a-${index}`);
    await Promise.all(ids.map((id) => schedules.upsert({ ...daily, id })));
    await schedules.upsert({ ...daily, id: "last", timeZone: "IST" });
    expect((await run("cluster", "health")).stdout).toMatch(/"last": IST/);
  });
});
