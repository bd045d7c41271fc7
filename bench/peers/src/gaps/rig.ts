// The servers, the inputs and the meter that all rows of `--gaps` share.

import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { pathToFileURL } from "node:url";
import { silentLogger } from "@millrace/runtime";
import { Millrace, type ProducerRecord } from "millrace";
import type { RunningServer, ServerKind } from "../servers/server.js";
import { startServer } from "../servers/start.js";

export type Work = () => Promise<unknown>;

/** Prepares one turn, which is not timed, and resolves to its work. */
export type Step = (items: number) => Promise<Work> | Work;

export interface Row {
  readonly name: string;
  /** The larger size. */
  readonly items: number;
  readonly step: Step;
  readonly baseline: readonly [name: string, step: Step];
  /** The client's time does not count, because the client is not Millrace's. */
  readonly isServerOnly?: boolean;
}

export interface Order {
  readonly id: string;
  readonly customer: string;
  readonly amount: number;
  readonly note: string;
  readonly items: { sku: string; count: number }[];
}

const ORDERS = 2_000;
export const LIST_LENGTH = 1_000;

export const range = (length: number): number[] => Array.from({ length }, (_, index) => index);

/** Calls `call` for each index, with `width` calls under way. */
export async function callers(
  count: number,
  width: number,
  call: (index: number) => unknown,
): Promise<void> {
  let next = 0;
  const caller = async (): Promise<void> => {
    while (next < count) {
      await call(next++);
    }
  };
  await Promise.all(range(width).map(caller));
}

/** Calls `call` with the indexes of each list. */
export const inLists = (count: number, call: (indexes: number[]) => unknown): Promise<void> =>
  callers(Math.ceil(count / LIST_LENGTH), 1, (list) =>
    call(
      range(Math.min(LIST_LENGTH, count - list * LIST_LENGTH)).map((at) => list * LIST_LENGTH + at),
    ),
  );

/** Resolves when the function that `start` gets has been called `count` times. */
export const counted = (count: number, start: (tick: () => void) => unknown): Promise<void> =>
  new Promise((resolve, reject) => {
    let left = count;
    Promise.resolve(start(() => void (--left === 0 && resolve()))).catch(reject);
  });

export async function readAll<Item>(
  consumer: { records(options: { until: "end" }): AsyncIterable<Item>; close(): Promise<void> },
  count: number,
  use: (record: Item) => unknown,
): Promise<void> {
  let seen = 0;
  for await (const record of consumer.records({ until: "end" })) {
    use(record);
    seen++;
  }
  await consumer.close();
  assert.equal(seen, count);
}

const nanosOf = (pid: number): number =>
  readdirSync(`/proc/${pid}/task`)
    .map((task) => Number.parseInt(readFileSync(`/proc/${pid}/task/${task}/schedstat`, "utf8"), 10))
    .reduce((sum, nanos) => sum + nanos, 0);

/** The time of the children that have ended, in steps of 10 ms. */
function childMicros(): number {
  const fields = readFileSync("/proc/self/stat", "utf8").split(") ")[1]?.split(" ") ?? [];
  return 10_000 * (Number(fields[13]) + Number(fields[14]));
}

export class Rig {
  readonly directory: string = mkdtempSync(join(tmpdir(), "millrace-gaps-"));
  /** The addresses of the broker and of Redis. */
  url = "";
  redis = { host: "127.0.0.1", port: 0 };
  client!: Millrace;
  readonly #servers: Pick<RunningServer, "pids" | "stop">[] = [];
  readonly #orders: Order[];
  readonly #cleanUps: Work[] = [];
  #names = 0;

  private constructor(seed: number) {
    process.once("exit", () => rmSync(this.directory, { recursive: true, force: true }));
    const drawn = (index: number): number => Math.imul(index + seed * ORDERS, 2_654_435_761) >>> 8;
    this.#orders = range(ORDERS).map((index) => ({
      id: `order-${index}`,
      customer: `customer-${drawn(index) % 5_003}`,
      amount: (drawn(index) % 9_973) / 4,
      note: `leave at the door ${drawn(index)
        .toString(36)
        .repeat(1 + (seed % 4))}`,
      items: range(1 + (drawn(index) % 5)).map((line) => ({
        sku: `sku-${drawn(index + line) % 2_003}`,
        count: 1 + line,
      })),
    }));
  }

  static async start(seed: number): Promise<Rig> {
    const rig = new Rig(seed);
    const store = pathToFileURL(join(rig.directory, "store")).href;
    const settings = [
      "group.initial.rebalance.delay.ms=0",
      `remote.storage.url=${store}`,
      "remote.storage.backup.interval.ms=86400000",
    ];
    const flags = settings.flatMap((setting) => ["--set", setting]);
    rig.url = (await rig.server("millrace", flags)).address;
    rig.redis.port = Number((await rig.server("redis")).address.split(":")[1]);
    rig.client = new Millrace({ bootstrap: rig.url, logger: silentLogger });
    return rig;
  }

  /** Starts a server whose CPU time counts. */
  async server(
    kind: ServerKind,
    flags: string[] = [],
  ): Promise<RunningServer & { directory: string }> {
    const directory = join(this.directory, this.name());
    mkdirSync(directory);
    const logFile = join(directory, "server.log");
    const server = await startServer({ kind, flags, directory, logFile, durability: "strict" });
    this.add(server);
    // A broker listens before it is ready.
    const probe = `${server.address.replace("ws:", "http:")}/readyz`;
    while (kind === "millrace" && (await fetch(probe, { method: "HEAD" })).status === 503) {
      await sleep(50);
    }
    return { ...server, directory };
  }

  add(server: Pick<RunningServer, "pids" | "stop">): void {
    this.#servers.push(server);
  }

  cpuMicros(isServerOnly: boolean): number {
    const { system, user } = process.cpuUsage();
    const servers = this.#servers.flatMap(({ pids }) => pids.map(nanosOf));
    const own = isServerOnly ? 0 : system + user + childMicros();
    return own + servers.reduce((sum, nanos) => sum + nanos, 0) / 1_000;
  }

  name(): string {
    return `name-${this.#names++}`;
  }

  order(index: number): Order {
    return this.#orders[index % ORDERS] as Order;
  }

  record(topic: string, index: number): ProducerRecord {
    return { topic, key: `key-${index % ORDERS}`, value: JSON.stringify(this.order(index)) };
  }

  /** Creates a topic for this turn, with that many orders. */
  async topic(count = 0, config: Record<string, string> = {}): Promise<string> {
    const name = this.name();
    await this.client.admin().createTopic(name, { config });
    this.afterTurn(() => this.client.admin().deleteTopic(name));
    await using producer = this.client.producer();
    await inLists(count, (indexes) => producer.send(indexes.map((at) => this.record(name, at))));
    return name;
  }

  /** Closes the resource when the turn has ended. */
  closing<Resource extends { close(): Promise<unknown> }>(resource: Resource): Resource {
    this.afterTurn(() => resource.close());
    return resource;
  }

  afterTurn(cleanUp: Work): void {
    this.#cleanUps.unshift(cleanUp);
  }

  async endTurn(): Promise<void> {
    for (const cleanUp of this.#cleanUps.splice(0)) {
      await cleanUp();
    }
    // The servers delete their files meanwhile, which must not count for the next turn.
    await sleep(100);
  }

  async stop(): Promise<void> {
    await this.client.close();
    await Promise.all(this.#servers.map((server) => server.stop()));
  }
}
