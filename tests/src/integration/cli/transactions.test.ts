// `millrace transactions`, as an operator uses it while a transaction holds readers back.

import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { TransactionName } from "@millrace/client-admin";
import { ClusterClient } from "@millrace/client-core";
import { RecordBatchBuilder } from "@millrace/protocol";
import { silentLogger } from "@millrace/runtime";
import { createNodeRuntime } from "@millrace/runtime/node";
import { expect, it } from "vitest";
import { millrace } from "../../support/cli/millrace.js";
import { BrokerProcess } from "../../support/process/broker-process.js";

/** A client that begins a transaction and forgets to end it. */
async function beginTransaction(client: ClusterClient): Promise<number> {
  const transactional = { transactionalId: null, producerId: -1, producerEpoch: -1 };
  const request = { ...transactional, transactionTimeoutMs: 600_000, groupId: null };
  const { body: producer } = await client.request("any", "initProducerId", request);
  const builder = new RecordBatchBuilder();
  builder.append({ key: null, value: "paid", timestamp: Date.now() });
  const { compute } = client.runtime;
  const records = builder.build({ ...producer, compute, isTransactional: true, baseSequence: 0 });
  const { topicId } = await client.metadata.topic("orders");
  const partitions = [{ topicId, partition: 0, recordsLength: records.length }];
  const produce = { acks: -1, timeoutMs: 10_000, partitions };
  await client.request({ nodeId: 0 }, "produce", produce, { records: [records] });
  return producer.producerId;
}

it("says whom readers wait for, and ends it", async () => {
  const directory = await mkdtemp(join(tmpdir(), "millrace-transactions-"));
  const broker = await BrokerProcess.start({ dataDirectory: join(directory, "data") });
  const client = new ClusterClient({
    runtime: createNodeRuntime({ logger: silentLogger }),
    bootstrap: broker.url,
    clientId: "invoices",
  });
  const run = async (...parameters: readonly string[]) =>
    millrace(parameters, { env: { MILLRACE_BOOTSTRAP: broker.url } });
  try {
    expect((await run("transactions", "list")).stderr).toContain("No transaction is open");
    await run("topics", "create", "orders");
    const producer = String(await beginTransaction(client));
    const abort = ["transactions", "abort", producer, "-b", broker.url];
    expect(await millrace(abort, { isTerminal: true, input: "n\n" })).toMatchObject({
      code: 1,
      stderr: expect.stringContaining("up to 1 record "),
    });
    const described = await run("topics", "describe", "orders");
    expect(described.stdout).toContain("readers wait at offset 0 for a transaction");
    expect(described.stdout).toContain(`millrace transactions describe ${producer}`);
    const { stdout } = await run("transactions", "describe", producer, "--json");
    expect(JSON.parse(stdout)).toMatchObject({
      state: "open",
      clientId: "invoices",
      partitions: [{ topic: "orders", partition: 0, readersWaitAt: 0 }],
    });
    expect((await run("transactions", "describe", producer)).stdout).toContain("invoices");
    expect((await run("transactions", "list")).stdout).toContain(producer);
    const read = ["consume", "orders", "--from", "earliest", "--until-end"];
    const waiting = run(...read);
    expect((await run(...read, "--isolation", "uncommitted")).stdout).toBe("paid\n");
    expect((await run("transactions", "abort", producer)).code).toBe(0);
    expect(await waiting).toMatchObject({ code: 0, stdout: "" });
    await expect
      .poll(async () => (await run("topics", "describe", "orders")).stdout)
      .not.toContain("readers wait");
    const again = await run("transactions", "abort", producer);
    expect(again).toMatchObject({ code: 1 });
    expect(again.stderr).toContain("has no open transaction");
    const open = await Promise.all(Array.from({ length: 1_001 }, () => beginTransaction(client)));
    const { stderr, stdout: list } = await run("transactions", "list", "--json");
    const listed = new Set(JSON.parse(list).map(({ producerId }: TransactionName) => producerId));
    expect(listed.size).toBe(1_000);
    expect(stderr).toContain("There may be more");
    const unlisted = String(open.find((producerId) => !listed.has(producerId)));
    expect((await run("transactions", "describe", unlisted)).stdout).toContain(unlisted);
    expect((await run("transactions", "abort", unlisted)).code).toBe(0);
  } finally {
    await client.close();
    await broker.stop();
    await rm(directory, { recursive: true, force: true });
  }
});
