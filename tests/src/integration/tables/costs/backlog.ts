// A simulated broker whose topics have a backlog in the object store, in batches of many records.

import type { ClientRuntime } from "@millrace/runtime";
import type { Millrace } from "millrace";
import type { World } from "../../backups/world.js";
import type { Sdk } from "../table.js";
import { inScene, type Scene } from "../writes/scene.js";
import { type Costs, Meter } from "./meter.js";

export const BATCH_RECORDS = 10;
export const DATA = "x".repeat(1_000);
export const VALUE = JSON.stringify(DATA);

/** Does one thing beside `backlog` records. */
export type Measure = (sdk: Sdk, backlog: number) => Promise<Costs>;

export interface MeteredScene extends Scene {
  readonly world: World;
  readonly backlog: number;
  /** Lets the backlog leave the disk, and then counts the work. */
  measure(work: () => Promise<unknown>): Promise<Costs>;
}

const broker = { "remote.storage.chunk.bytes": "4096", "log.retention.check.interval.ms": "5000" };
const tiered = {
  "remote.storage.enable": "true",
  "local.retention.bytes": "1",
  "segment.bytes": "12000",
};

export const metered =
  (play: (scene: MeteredScene) => Promise<Costs>): Measure =>
  (sdk, backlog) =>
    inScene(sdk, { broker }, (scene) => {
      const world = scene.world as World;
      const meter = new Meter();
      meter.watchClients(scene.options.runtime as ClientRuntime);
      meter.watchHttp(world.simulation.node("web"));
      meter.watchStore(world.store);
      const measure: MeteredScene["measure"] = async (work) => {
        await world.simulation.sleep(12_000);
        // A drawn delay would decide whether a read ahead ends in time to be counted.
        world.store.faults = { delayMaxMs: 0 };
        return await meter.measure(work);
      };
      return play({ ...scene, world, backlog, measure });
    });

export async function createTiered(
  { client, world }: Pick<MeteredScene, "client" | "world">,
  topic: string,
  config: object = {},
): Promise<void> {
  await client.admin().createTopic(topic, { partitions: 1, config: { ...tiered, ...config } });
  // An index that opens after the uploads would download them into the cache.
  await world.simulation.sleep(2_000);
}

/** Sends records with the keys `key-0`, `key-1` and so on. */
export async function fill(client: Millrace, topic: string, count: number): Promise<void> {
  await using producer = client.producer();
  for (let from = 0; from < count; from += BATCH_RECORDS) {
    await producer.send(
      Array.from({ length: BATCH_RECORDS }, (_, at) => ({
        topic,
        key: `key-${from + at}`,
        value: VALUE,
      })),
    );
  }
}

/** A measurement, or the reason why a row has none. */
export type Way =
  | string
  | {
      readonly covers?: readonly string[];
      readonly measure: Measure;
      /** Why its costs may grow with the backlog, though no faster. */
      readonly grows?: string | undefined;
      /** The most bytes, where the row returns data of a known size. */
      readonly bytesMax?: number | undefined;
    };

export const waysOf = <Row>(
  kind: string,
  rows: Record<string, Row>,
  wayOf: (row: Row, name: string) => Way,
): Record<string, Way> =>
  Object.fromEntries(
    Object.entries(rows).map(([name, row]) => [`${kind}: ${name}`, wayOf(row, name)]),
  );
