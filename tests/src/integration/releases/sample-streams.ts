// The samples' stream application: its checkpoints, a table, an open window and a late record.

import type { Millrace } from "millrace";
import type { SampleCluster } from "./sample-cluster.js";

const APPLICATION = "counter";
const [EVENTS, ROWS, OUTPUT] = ["clicks", "regions", "clicks-by-minute"];

/** Sends events whose values are their times, and runs the application until it has counted them. */
async function count(
  { clientRuntime: { clock }, code: { sdk, streams } }: SampleCluster,
  client: Millrace,
  times: readonly number[],
): Promise<void> {
  await client.producer().send(times.map((ms) => ({ topic: EVENTS, key: "ada", value: `${ms}` })));
  const app = new streams.Streams({ client, name: APPLICATION });
  app
    .stream(EVENTS, { value: sdk.json<number>(), timestamp: ({ value }) => value })
    .join(app.table(ROWS, { value: sdk.text() }), (_, region) => region ?? "none")
    .window(streams.tumbling({ sizeMs: "1m", graceMs: 0 }))
    .aggregate(
      "visits",
      (): string[] => [],
      (regions, { value }) => [...regions, value],
    )
    .updates()
    .to(OUTPUT);
  const running = app.run();
  await Promise.race([running, clock.sleep(15_000)]);
  await Promise.all([app.close(), running]);
}

export async function writeStream(cluster: SampleCluster, client: Millrace): Promise<void> {
  const table = { name: ROWS, config: { "cleanup.policy": "compact" } };
  await client.admin().createTopics([{ name: EVENTS }, table, { name: OUTPUT }]);
  await client.producer().send({ topic: ROWS, key: "ada", value: "eu" });
  await count(cluster, client, [60_000, 61_000, 1_000]);
}

export async function streamFacts(client: Millrace): Promise<string[]> {
  const offsets = await client.admin().listGroupOffsets(APPLICATION);
  return offsets.map(({ metadata, offset, topic }) => `${topic} at ${offset}, ${metadata}`).sort();
}

/** Sends a late event and one for the open window, and returns the window's last result. */
export async function continueStream(cluster: SampleCluster, client: Millrace): Promise<unknown> {
  await count(cluster, client, [62_000, 2_000]);
  const consumer = client.consumer({ topics: OUTPUT });
  let last: unknown;
  for await (const record of consumer.records({ until: "end" })) {
    last = record.json();
  }
  await consumer.close();
  return last;
}
