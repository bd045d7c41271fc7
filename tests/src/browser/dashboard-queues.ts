// The queues view, with one record in each state.

import type { Millrace } from "millrace";
import type { Page } from "playwright-core";

/** Resolves to true if the page has shown the figures, and has cancelled the delayed record. */
export async function inspectQueue(
  page: Page,
  client: Millrace,
  look: () => Promise<void>,
): Promise<boolean> {
  const admin = client.admin();
  const topic = "thumbnails";
  await admin.createTopic(topic, { partitions: 1 });
  const producer = client.producer();
  await producer.send(["dead", "running", "waiting"].map((value) => ({ topic, value })));
  const { id } = await producer.send({ topic, value: "tomorrow", delayMs: 86_400_000 });
  const worker = client.consumer({ group: "resizers", topics: topic, mode: "queue" });
  await new Promise<void>((isRunning) => {
    const hang = (): Promise<void> => new Promise(() => isRunning());
    void worker.run((record) => (record.text() === "dead" ? record.reject() : hang()), {
      deadLetter: "thumbnails-dead",
    });
  });
  await page.getByRole("link", { name: "Queues", exact: true }).click();
  // One worker, and one record each that is waiting, running, delayed and dead.
  await page.getByRole("row", { name: /^resizers thumbnails 1 1 1 1 1 / }).waitFor();
  await look();
  await page.getByRole("button", { name: `Cancel ${id}` }).click();
  await page.getByText("0 records waiting.").waitFor();
  await worker.close({ timeoutMs: 0 });
  return (await admin.scheduled.list()).records.length === 0;
}
