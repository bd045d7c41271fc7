import { describe, expect, it } from "vitest";
import { millrace } from "../../support/cli/millrace.js";
import { useKeyedTopics } from "../keys/keyed-topics.js";

const keyed = useKeyedTopics();
const run = (words, input) => millrace([...words, "--bootstrap", keyed.broker.url], { input });

async function consumed(...words) {
  const { code, stderr, stdout } = await run([
    "consume",
    ...words,
    "--from",
    "earliest",
    "--until-end",
  ]);
  expect(code, stderr).toBe(0);
  return stdout.split("\n").slice(0, -1);
}

it("consume --until ends before a time, without waiting for a later record", async () => {
  const topic = await keyed.create();
  const startMs = Date.now() - 60_000;
  const lines = [0, 1, 2, 3, 4].map((at) =>
    JSON.stringify({ value: `${at}`, timestamp: startMs + at * 1_000 }),
  );
  await run(["produce", topic, "--input-format", "records"], lines.join("\n"));
  const timeOf = (at) => new Date(startMs + at * 1_000).toISOString();
  const read = async (...words) =>
    (await run(["consume", topic, ...words])).stdout.trim().split("\n").sort();
  expect(await read("--from", timeOf(1), "--until", timeOf(3))).toEqual(["1", "2"]);
  expect(await read("--until", timeOf(1_000))).toEqual(["0", "1", "2", "3", "4"]);
});

it("produce --partitioner round-robin takes turns", async () => {
  const topic = await keyed.create();
  await run(["produce", topic, "--partitioner", "round-robin"], "a\nb\nc\nd\n");
  const placed = (await consumed(topic, "-f", "%v%p\\n")).sort().map((it) => Number(it[1]));
  expect(placed).toEqual([0, 1, 2, 3].map((turn) => (placed[0] + turn) % 3));
});

it("produce --partitioner round-robin does not always begin in one partition", async () => {
  const topic = await keyed.create();
  for (let call = 0; call < 20; call++) {
    await run(["produce", topic, "--partitioner", "round-robin"], "a\n");
  }
  expect(new Set(await consumed(topic, "-f", "%p\\n")).size).toBeGreaterThan(1);
});

it("produce refuses ids that collide through {line}, and numbers the items", async () => {
  const topic = await keyed.create();
  const send = (id) => run(["produce", topic, "-i", "json", "--record-id", id], "[7,8,9]");
  expect(await send("a-{line}")).toMatchObject({
    code: 65,
    stderr: expect.stringContaining("{item}"),
  });
  for (const id of ["a-{item}", "a-{item}", "b-{line}-{value}"]) {
    expect((await send(id)).code).toBe(0);
  }
  expect((await consumed(topic, "-f", "%v\\n")).sort().join("")).toBe("778899");
});

/** Returns the --record-id of a user who does all that the hint says. */
function advisedId(hint) {
  const [, id] = /send only the other records, .*\(--record-id ['"]?([^'")]+)/.exec(hint);
  const [, placeholders = "{line}"] = /Write (\S+) in place of \{line\}/.exec(hint) ?? [];
  return hint.includes("Put {key}")
    ? id.replace("1", "{item}")
    : id.replace("{line}", placeholders);
}

it.each([
  ["{line}", ["[7,8,9]", "[8,9]"]],
  ["{line}", ["[\n7,\n8,9\n]", "[9]"]],
  ["{line}", ["[7,\nx,\n8,\n9]", "[8,\n9]"]],
  ["{item}", ["[7,x,8,x,9]", "[8,x,9]", "[9]"]],
  ["order-1", ["[7,8,9]", "[8,9]"]],
])("produce says how to go on from the ids %s, through %j", async (firstId, inputs) => {
  const topic = await keyed.create();
  const send = (id, input) => run(["produce", topic, "-i", "json", "--record-id", id], input);
  let result = await send(firstId, inputs[0]);
  for (const rest of inputs.slice(1)) {
    result = await send(advisedId(result.stderr), rest);
  }
  expect(result.code).toBe(0);
  expect((await consumed(topic, "-f", "%v\\n")).sort().join("")).toBe("789");
});

it("produce advises a repetition if an earlier run may have got further", async () => {
  const topic = await keyed.create();
  const send = (input) => run(["produce", topic, "-i", "json", "--record-id", "{item}"], input);
  await send("[7,8,x]");
  expect((await send("[7,x]")).stderr).toContain("repeat the command without adding");
  await send("[7,8,9]");
  expect((await consumed(topic, "-f", "%v\\n")).sort().join("")).toBe("789");
});

it("consume reads several topics, in each of its modes", async () => {
  const topics = [await keyed.create({}, 1), await keyed.create({}, 1)].sort();
  await keyed.client.producer().send(topics.map((topic) => ({ topic, key: "k", value: topic })));
  for (const flags of [[], ["-p", "0"], ["--key", "k"], ["--queue", "-g", "q"]]) {
    expect((await consumed(...topics, ...flags)).sort(), `${flags}`).toEqual(topics);
  }
  const first = await consumed(...topics, "-g", "g", "-n", "1");
  expect([...first, ...(await consumed(...topics, "-g", "g"))].sort()).toEqual(topics);
  expect((await run(["consume", topics[0], "missing"])).stderr).toContain("missing");
});

it("bench produce --rate sends no faster", async () => {
  const { stdout } = await run([
    "bench",
    "produce",
    "--rate",
    "400",
    "-n",
    "100",
    "--producers",
    "2",
    "--json",
  ]);
  expect(JSON.parse(stdout).recordsPerSecond).toBeLessThanOrEqual(400);
});

it("a producer takes acks: -1 for all", async () => {
  const producer = keyed.client.producer({ acks: -1, idempotent: true });
  expect(await producer.send({ topic: await keyed.create(), value: "v" })).toMatchObject({
    offset: 0,
  });
});

describe("a JSON array", () => {
  const long = JSON.stringify({ text: `${'a "],\\ ü'.repeat(100)}\\` });

  it.each([
    [
      '\ufeff[\r\n  { "id": 12345678901234567890 },\r\n  [1, {}], null\r\n]\r\n',
      ['{"id":12345678901234567890}', "[1,{}]", "null"],
      /^(?!error)/,
    ],
    [`[${long},"x"]`, [long, '"x"'], /^(?!error)/],
    [" [ ] ", [], /^(?!error)/],
    ['{"id":1}', ['{"id":1}'], /^(?!error)/],
    ["[1,\n2 3]", ["1"], /Line 2: .* not JSON/],
    ["[1,2,x,4]", ["1", "2"], /Item 3, /],
    ["", [], /input is empty/],
    ["[1,]", ["1"], /item is missing/],
    ["[1,\n23", ["1"], /Line 2: The input ends/],
    ["[1]\n[2]", ["[1]", "[2]"], /^(?!error)/],
    ["[\n1]\n[2]", ["1"], /Line 3: The input goes on/],
  ])("is read item by item: %#", async (input, values, report) => {
    const topic = await keyed.create({}, 1);
    expect((await run(["produce", topic, "-i", "json"], input)).stderr).toMatch(report);
    expect(await consumed(topic)).toEqual(values);
  });

  it.each([
    ["[\n{}\n]\n", true],
    ["[info] started\n", false],
  ])("is noted among lines: %#", async (input, isNoted) => {
    const { stderr } = await run(["produce", await keyed.create()], input);
    expect(stderr.includes("--input-format json")).toBe(isNoted);
  });
});
