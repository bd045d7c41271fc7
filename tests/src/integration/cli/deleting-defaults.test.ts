import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createTestBroker } from "@millrace/testing";
import { expect, it, onTestFinished } from "vitest";
import { millrace } from "../../support/cli/millrace.js";
import { BrokerProcess } from "../../support/process/broker-process.js";

it("compares a setting with the value in force before it warns", async () => {
  await using broker = await createTestBroker();
  const set = (setting: string) => millrace(["config", "set", setting, "-b", broker.url]);
  expect(await set("log.retention.ms=30d")).toMatchObject({ code: 0, stderr: "" });
  expect((await set("log.retention.ms=29d")).stderr).toContain("can delete records");
  expect(await set("log.cleanup.policy=delete")).toMatchObject({ code: 0, stderr: "" });
  expect((await set("offsets.retention.minutes=43200")).stderr).toContain("can delete");
});

it("asks before a default that deletes records, which spares dead letters from compaction", async () => {
  await using broker = await createTestBroker({ topics: ["orders"] });
  const client = broker.client();
  const policyOf = async (topic: string) => {
    const { entries } = await client.admin().describeConfig({ topic });
    return entries.find(({ key }) => key === "cleanup.policy")?.value;
  };
  const command = ["config", "set", "log.cleanup.policy=compact", "-b", broker.url];
  expect((await millrace(command)).stderr).toMatch(/can delete records.*--yes/s);
  expect(await policyOf("orders")).toBe("delete");
  await millrace([...command, "--yes"]);
  expect(await policyOf("orders")).toBe("compact");

  await client.producer().send({ topic: "orders", key: "k", value: "v" });
  const stop = new AbortController();
  const consumer = client.consumer({ group: "g", topics: "orders", from: "earliest" });
  await consumer.run(() => stop.abort(), { deadLetter: "dead", signal: stop.signal });
  expect(await policyOf("dead")).toBe("delete");
});

it("warns when a broker starts with a shorter retention than before", async () => {
  const directory = await mkdtemp(join(tmpdir(), "millrace-retention-"));
  onTestFinished(() => rm(directory, { recursive: true }));
  const warnings: boolean[] = [];
  for (const retention of ["1d", "6m", "6m"]) {
    const broker = await BrokerProcess.start({
      dataDirectory: directory,
      arguments: ["--set", `log.retention.ms=${retention}`],
    });
    await broker.stop();
    warnings.push(broker.log.includes("deletes data"));
  }
  expect(warnings).toEqual([false, true, false]);
});
