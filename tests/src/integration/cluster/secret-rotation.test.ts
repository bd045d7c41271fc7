// The rotation of docs/operate/security.md on three brokers, while a client sends and reads.

import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { silentLogger } from "@millrace/runtime";
import { Millrace } from "millrace";
import { expect, it, onTestFinished, vi } from "vitest";
import { ClusterProcesses } from "../../support/process/cluster-processes.js";

const [OLD, NEW] = ["the-old-secret-of-the-cluster", "the-new-secret-of-the-cluster"];
const PATIENCE = { timeout: 120_000, interval: 200 };

it("loses no record in a rotation of the cluster secret", { timeout: 600_000 }, async () => {
  const directory = mkdtempSync(join(tmpdir(), "millrace-rotation-"));
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
  const file = join(directory, "secret");
  writeFileSync(file, OLD);
  const flags = ["--cluster-secret-file", file];
  const cluster = await ClusterProcesses.start({ brokers: 3, directory, arguments: flags });
  onTestFinished(() => cluster.killAll());
  await using client = new Millrace({ bootstrap: cluster.urls, logger: silentLogger });
  const [admin, producer] = [client.admin(), client.producer()];
  await admin.createTopic("t", { partitions: 3, replicationFactor: 3 });

  let [sent, isSending] = [0, true];
  const sending = (async () => {
    for (; isSending; sent++) {
      await producer.send({ topic: "t", partition: sent % 3, value: `${sent}` });
    }
  })();
  const read: number[] = [];
  void client
    .consumer({ topics: "t", from: "earliest" })
    .run((record) => void read.push(Number(record.text())));

  for (const secrets of [[OLD, NEW], [NEW, OLD], [NEW]]) {
    writeFileSync(file, `${secrets.join("\n")}\n`);
    for (const index of [0, 1, 2]) {
      await cluster.restart(index, "SIGTERM");
      const before = sent;
      await vi.waitFor(async () => {
        const { partitions } = await admin.describeTopic("t");
        expect(partitions.map(({ isr }) => isr.length)).toEqual([3, 3, 3]);
        expect((await fetch(`${cluster.urls[index].replace("ws", "http")}/caughtupz`)).ok).toBe(
          true,
        );
        expect(sent).toBeGreaterThan(before + 3);
      }, PATIENCE);
    }
  }
  isSending = false;
  await sending;
  await vi.waitFor(() => expect(read.length).toBeGreaterThanOrEqual(sent), PATIENCE);
  expect(read.sort((one, other) => one - other)).toEqual(Array.from({ length: sent }, (_, n) => n));
});
