// A cluster for one cell of the table of writes. Every way writes to the topic "out".

import { silentLogger } from "@millrace/runtime";
import { createTestBroker } from "@millrace/testing";
import type { ConsumerRecord, Millrace, MillraceOptions } from "millrace";
import { loadModules } from "../../../harnesses/sim/everything/load-modules.js";
import { World } from "../../backups/world.js";
import type { Sdk } from "../table.js";

await loadModules();

export const OUT = "out";

export interface Scene {
  readonly sdk: Sdk;
  readonly client: Millrace;
  /** For further clients. */
  readonly options: MillraceOptions;
  readonly warnings: readonly string[];
  /** Absent on a real broker. */
  readonly world?: World;
  /** Lets delayed records and markers arrive. */
  settle(): Promise<void>;
}

export interface SceneOptions {
  readonly nodes?: number | undefined;
  /** The settings of a simulated broker. */
  readonly broker?: Readonly<Record<string, string>>;
  /** The command line cannot reach a simulated cluster. */
  readonly isReal?: boolean | undefined;
}

export async function inScene<T>(
  sdk: Sdk,
  { broker: settings = {}, isReal, nodes = 1 }: SceneOptions,
  body: (scene: Scene) => Promise<T>,
): Promise<T> {
  const warnings: string[] = [];
  const logger = {
    ...silentLogger,
    warn: (_: object, message: string) => void warnings.push(message),
  };
  if (isReal) {
    await using broker = await createTestBroker();
    const options = { bootstrap: broker.url, logger };
    await using client = new sdk.Millrace(options);
    return await body({ sdk, client, options, warnings, settle: () => Promise.resolve() });
  }
  let result: T | undefined;
  await World.run(
    async (world) => {
      const { prod, simulation } = world;
      const options = {
        bootstrap: prod.host.urls,
        runtime: simulation.node("app").runtime(),
        logger,
      };
      const client = new sdk.Millrace(options);
      result = await body({
        sdk,
        client,
        options,
        warnings,
        world,
        settle: () => simulation.sleep(1_500),
      });
    },
    { nodes, broker: settings },
  );
  return result as T;
}

/** Resolves to a topic's committed records; with `numbers`, to those of these partitions. */
export async function recordsOf(
  scene: Scene,
  topic = OUT,
  numbers?: number[],
): Promise<ConsumerRecord[]> {
  await scene.settle();
  const source = numbers
    ? { partitions: numbers.map((partition) => ({ topic, partition })) }
    : { topics: topic };
  await using consumer = scene.client.consumer({ ...source, from: "earliest" });
  const records: ConsumerRecord[] = [];
  for await (const record of consumer.records({ until: "end" })) {
    records.push(record);
  }
  return records;
}

/** Stops the last of three brokers for good, and resolves to the partition of "out" that it has led. */
export async function loseBroker({ client, world }: Scene): Promise<number> {
  const { prod, simulation } = world as World;
  const { partitions } = await client.admin().describeTopic(OUT);
  const { brokers } = await client.admin().describeCluster();
  const lost = brokers.find(({ url }) => url === prod.host.urls[2]);
  prod.host.hosts[2]?.crash({ powerLoss: false }, 3_600_000);
  await simulation.sleep(12_000);
  return partitions.findIndex(({ leaderId }) => leaderId === lost?.nodeId);
}
