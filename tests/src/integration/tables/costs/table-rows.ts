// The rows of the other four tables, each doing one thing beside a backlog.

import { INDEXED } from "../../keys/keyed-topics.js";
import { columns } from "../callbacks/columns.js";
import { readerRows } from "../callbacks/readers.js";
import { type Reading, readers, TOPIC } from "../reads/readers.js";
import { begin, ways as waitingWays } from "../waits/index.js";
import { TOPIC as AWAITED, QUEUE, World } from "../waits/world.js";
import type { Open } from "../writes/rules.js";
import { OUT } from "../writes/scene.js";
import { ways as writingWays } from "../writes/ways.js";
import { createTiered, fill, metered, VALUE, type Way, waysOf } from "./backlog.js";
import { Meter } from "./meter.js";

const NEEDS_SOCKETS = "It needs real sockets, and makes the calls of another row.";
const READS_ALL = "It reads the topic from its start.";
const LOADS_TABLE = "A table holds its whole topic.";
const ignore = (): void => {};

const writes = waysOf<Open>("write", writingWays, (open, name) =>
  ["cli", "import"].includes(name)
    ? NEEDS_SOCKETS
    : {
        grows: ["set", "delete", "update"].includes(name) ? LOADS_TABLE : undefined,
        measure: metered(async (scene) => {
          await createTiered(scene, OUT, INDEXED);
          await fill(scene.client, OUT, scene.backlog);
          const record = { key: Buffer.from("key-1"), value: Buffer.from(VALUE) };
          return await scene.measure(async () => (await open(scene, {}))(record, {}));
        }),
      },
);

const reads = waysOf("read", readers, ({ isByKey, read, view }, name) =>
  /^millrace |server-sent/.test(name)
    ? NEEDS_SOCKETS
    : {
        grows: isByKey ? undefined : READS_ALL,
        measure: metered(async ({ backlog, client, measure, options, sdk, world }) => {
          await createTiered({ client, world }, TOPIC, INDEXED);
          await client.admin().createTopic("output", { partitions: 1 });
          await fill(client, TOPIC, backlog);
          const key = `key-${isByKey ? backlog / 4 : backlog - 1}`;
          const seen = new Map<unknown, unknown>();
          const reading: Reading = {
            sdk,
            client,
            url: world.prod.address,
            runtime: options.runtime,
            fetch: async (url) =>
              new Response(
                Buffer.from((await world.simulation.node("web").request(url)).body ?? ""),
              ),
            keys: [key],
            versions: new Map(),
            signal: new AbortController().signal,
            see: (each, value) => void seen.set(each, value),
            hear: ignore,
          };
          const costs = await measure(() =>
            view === "live"
              ? Promise.race([read(reading), world.prod.until(() => seen.has(key))])
              : read(reading),
          );
          if (![...seen.values()].some((value) => /xxx|CONFLICT/.test(String(value)))) {
            throw new Error(`the reader has seen no record, but ${[...seen]}`);
          }
          return costs;
        }),
      },
);

const waits = waysOf("wait", waitingWays, (way, name) => ({
  grows: /^a (fetch|table's|topic's)/.test(name) ? READS_ALL : undefined,
  measure: (sdk, backlog) =>
    World.run(sdk, async (world) => {
      const meter = new Meter();
      meter.watchClients(world.runtime);
      meter.watchHttp(world.simulation.node("app"));
      await fill(world.other, AWAITED, backlog);
      await fill(world.other, `${QUEUE}-results`, backlog);
      return await meter.measure(async () => {
        const { ended, release } = await begin(world, way, 1);
        await release();
        await ended;
      });
    }),
}));

/** A reader that has finished the backlog starts again, and handles one new record. */
const callbacks = waysOf("restart", readerRows, ({ cells, read }) =>
  typeof cells[columns.commit] === "string"
    ? "It keeps no position, so it costs what its row among the reads does."
    : {
        measure: metered(async ({ backlog, client, measure, sdk, world }) => {
          const work = async (): Promise<void> => {
            let calls = 0;
            const { ended, reader } = read({ sdk, client }, () => void calls++, {
              concurrency: 50,
            });
            await Promise.race([ended, world.prod.until(() => calls > 0)]);
            for (let earlier = 0; earlier < calls;) {
              earlier = calls;
              await world.simulation.sleep(2_000);
            }
            await reader.close();
          };
          await createTiered({ client, world }, "orders");
          await fill(client, "orders", backlog);
          await work();
          await client.producer().send({ topic: "orders", value: VALUE });
          return await measure(work);
        }),
      },
);

export const tableRows: Record<string, Way> = { ...writes, ...reads, ...waits, ...callbacks };
