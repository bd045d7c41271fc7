import { createTestBroker } from "@millrace/testing";
import { expect, it, onTestFinished } from "vitest";
import { millrace } from "../../support/cli/millrace.js";

async function start() {
  const config = { "key.index": "true", "retention.ms": "-1" };
  const broker = await createTestBroker({
    topics: [
      { name: "t", partitions: 1, config },
      { name: "plain", partitions: 1 },
    ],
  });
  onTestFinished(() => broker[Symbol.asyncDispose]());
  const run = (line: string, input = "") =>
    millrace([...line.split(" "), "-b", broker.url], { input });
  const out = async (line: string, input = "") => {
    const { code, stderr, stdout } = await run(line, input);
    expect(code, stderr).toBe(0);
    return stdout.trim();
  };
  return { client: broker.client(), out, run };
}

it("consumes only the named keys from their start, with an index and without", async () => {
  const { out } = await start();
  for (const topic of ["t", "plain"]) {
    await out(`produce ${topic} -k :`, "a:1\nb:2\nc:3\n");
    await out(`produce ${topic} --key a`, "4\n");
    expect(await out(`consume ${topic} --key a --key c --until-end`)).toBe("1\n3\n4");
  }
});

it("appends only to the expected version, and reads the history", async () => {
  const { client, out, run } = await start();
  expect(await out("keys version t a")).toBe("none");
  const first = await out("produce t --key a --expect none --append-id open", "1\n2\n");
  expect(await out("keys version t a")).toBe(first);
  const second = await out(`produce t --key a --expect ${first}`, "3\n".repeat(1_500));
  expect(await out("produce t --key a --expect none --append-id open", "1\n2\n")).toBe(first);
  const conflict = await run(`produce t --key a --expect ${first} --json`, "4\n");
  expect(conflict).toMatchObject({ code: 1, stderr: expect.stringContaining("VERSION_CONFLICT") });
  expect(await run("keys read t a")).toEqual({
    code: 0,
    stdout: `1\n2\n${"3\n".repeat(1_500)}`,
    stderr: `Version: ${second}\n`,
  });
  expect(await out(`keys read t a --after ${second}`)).toBe("");
  expect(await out("keys read t a --latest -f %o")).toBe("1501");
  await client.admin().deleteRecords("t", [{ partition: 0, beforeOffset: 2 }]);
  expect(JSON.parse((await run("keys read t a --json")).stderr)).toEqual({
    version: second,
    mayBeIncomplete: true,
  });
});

it("encodes a key with its registered schema, as produce does", async () => {
  const { client, out } = await start();
  await client.schemas.register("t-key", { schemaType: "AVRO", schema: '"long"' });
  await out("produce t --key 17 --expect none", "opened\n");
  expect(await out("consume t --key 17 --until-end")).toBe("opened");
  expect(await out("keys read t 17")).toBe("opened");
  expect(await out("keys version t 17 --raw")).toBe("none");
});

it("refuses bad input with its cause, and stores nothing", async () => {
  const { out, run } = await start();
  for (const [line, input, code, cause] of [
    ["produce t --expect none", "1", 64, "--key"],
    ["produce t --key a --expect=", "1", 64, "malformed"],
    ["produce t --key a --expect none --delay 1s", "1", 64, "--delay"],
    ["produce t --key a --append-id x", "1", 64, "--expect"],
    ["produce t --key a --expect none", "", 65, "no record"],
    ["produce t --key a --expect none", "1\n".repeat(10_001), 65, "Line 10001"],
    ["consume t --key a --group g", "", 64, "--group"],
    ["keys read plain a", "", 1, "key.index=true"],
    ["keys read missing a", "", 1, "missing"],
  ] as const) {
    expect(await run(line, input), line).toMatchObject({
      code,
      stderr: expect.stringContaining(cause),
    });
  }
  expect(await out("keys version t a")).toBe("none");
});
