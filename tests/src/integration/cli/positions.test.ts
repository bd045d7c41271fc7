// A position means the same to every command and to HTTP.

import { createTestBroker, type TestBroker } from "@millrace/testing";
import { afterAll, beforeAll, expect, it } from "vitest";
import { millrace } from "../../support/cli/millrace.js";

const HOUR_MS = 3_600_000;
let broker: TestBroker;

const run = (line: string) => millrace([...line.split(" "), "-b", broker.url]);
const get = (position: string) =>
  fetch(`${broker.url.replace("ws", "http")}/v1/topics/events?offset=${position}`);

beforeAll(async () => {
  broker = await createTestBroker({ topics: [{ name: "events", partitions: 1 }] });
  const records = [8, 6, 4, 2].map((hours) => ({
    topic: "events",
    value: "v",
    timestamp: Date.now() - hours * HOUR_MS,
  }));
  await broker.client().producer().send(records);
});
afterAll(() => broker.close());

it.each([
  ["earliest", 0],
  ["latest", 4],
  ["end", 4],
  ["now", 4],
  ["offset:1", 1],
  ["last:1", 3],
  ["last:9", 0],
  ["5h", 2],
  ["1h", 4],
  ["2020-01-01T00:00Z", 0],
])("%s is offset %i", async (position, offset) => {
  expect((await run(`consume events --until-end --from ${position}`)).stdout).toBe(
    "v\n".repeat(4 - offset),
  );
  const trim = await run(`topics trim events --dry-run --json --before ${position}`);
  expect(JSON.parse(trim.stdout).partitions).toMatchObject([{ newStartOffset: offset }]);
  expect((await (await get(position)).json()).records).toHaveLength(4 - offset);
});

it.each([
  ["-5", "last:5"],
  ["offset:", "offset:N"],
  ["2020-01-01", "time zone"],
  ["x&live=sse", "earliest"],
])("HTTP refuses %s", async (position, cause) => {
  const response = await get(position);
  expect([response.status, (await response.json()).message]).toEqual([
    400,
    expect.stringContaining(cause),
  ]);
});

it.each(["-1", "10m", "1.5", "offset:", "99999999999999999999"])(
  "a trim does not take %s for a time",
  async (position) => {
    expect((await run(`topics trim events --dry-run --before=${position}`)).code).toBe(64);
  },
);

it("says when a group's offsets override --from", async () => {
  const consume = "consume events --group readers --until-end";
  expect((await run(`${consume} --from earliest`)).stderr).toBe("");
  expect((await run(`${consume} --from earliest`)).stderr).toContain("reset-offsets");
  expect((await run(consume)).stderr).toBe("");
});
