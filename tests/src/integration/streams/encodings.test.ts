// Stored state and `keyBy` topics are never read in another encoding than they were written in.

import { memoryStore, session, tumbling } from "@millrace/streams";
import { cbor, json, nullable } from "millrace";
import { expect, it } from "vitest";
import { z } from "zod";
import { SimulatedApps } from "./simulated-apps.js";

const { serialize, deserialize } = json();
const own = (encoding?: string) => ({ serialize, deserialize, encoding });
const refused = { code: "INVALID_CONFIG_VALUE" };
const add = (sum, value) => sum + value;
const operators = {
  reduce: (stream, state) => stream.reduce("s", add, { state }).updates(),
  window: (stream, state) =>
    stream
      .window(tumbling({ sizeMs: 1e10, graceMs: 0 }))
      .reduce("s", add, { state })
      .updates(),
  session: (stream, state) =>
    stream
      .window(session({ gapMs: 1e6, graceMs: 0 }))
      .reduce("s", add, { state })
      .updates(),
  join: (stream, state) =>
    stream.joinWithin(
      "s",
      stream,
      { withinMs: 1e6, left: state, right: state, graceMs: 0 },
      () => 0,
    ),
  process: (stream, state) =>
    stream.process("s", (_, context) => void context.state.set(context.state.get() ?? 1), {
      state,
    }),
};

async function runWith(apps, operator, state, options = {}) {
  await apps.site.write("in", ["a=1"]);
  const build = (app) => operators[operator](app.stream("in"), state).to("out");
  return (await apps.runOnce(build, { deadLetter: "dead", ...options })).error;
}

it.each([
  ...Object.keys(operators).map((operator) => [operator, json(), cbor()]),
  ["reduce", cbor(), z.number()],
  ["reduce", own(), cbor()],
  ["reduce", own("v1"), own("v2")],
])("stops %s when its state gets another encoding (%#)", (operator, before, after) =>
  SimulatedApps.run({ in: 1 }, async (apps) => {
    expect(await runWith(apps, operator, before)).toBeUndefined();
    expect(await runWith(apps, operator, after)).toMatchObject(refused);
    expect(await runWith(apps, operator, before)).toBeUndefined();
    expect(await apps.output("dead")).toEqual([]);
  }),
);

it("accepts other serdes of the same encoding, and the values of 675763c3", () =>
  SimulatedApps.run({ in: 1 }, async (apps) => {
    for (const state of [json(), z.number(), nullable(json()), own("json")]) {
      await runWith(apps, "reduce", state);
    }
    await apps.client.producer().send({ topic: "app.changelog", key: "s/a", value: "|=40" });
    await runWith(apps, "reduce", json(), { store: memoryStore() });
    expect(await apps.output()).toEqual([1, 2, 3, 4, 41]);
  }));

it("lets the values of a keyBy change their encoding without lag, but never its keys", () =>
  SimulatedApps.run({ in: 1 }, async (apps) => {
    const run = async (options, map = ({ value }) => value) => {
      await apps.site.write("in", ["a=1"]);
      const build = (app) =>
        app
          .stream("in")
          .keyBy("key", () => "k", options)
          .map(map)
          .to("out");
      return (await apps.runOnce(build)).error;
    };
    await run({});
    expect(await run({ value: cbor() })).toBeUndefined();
    await run({ value: cbor() }, () => JSON.parse("{"));
    expect(await run({})).toMatchObject(refused);
    expect(await run({ value: cbor(), key: cbor() })).toMatchObject(refused);
    expect(await run({ value: cbor() })).toBeUndefined();
    expect(await apps.output()).toEqual([1, 1, 1, 1, 1, 1]);
  }));
