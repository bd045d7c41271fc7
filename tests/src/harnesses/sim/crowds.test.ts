// A crowd reads one topic through failovers and network faults, and each reader must get exactly the
// committed log. `MILLRACE_CROWD_SEEDS=100` runs more seeds.

import { Consumer } from "@millrace/client-consumer";
import { ClusterClient } from "@millrace/client-core";
import { LateTransactions, Producer } from "@millrace/client-producer";
import { type SimNode, Simulation } from "@millrace/simulation";
import { expect, it } from "vitest";
import { Site } from "./site.js";

const SEEDS = Number(process.env["MILLRACE_CROWD_SEEDS"] ?? 2);
const READERS = 36;
/** With more partitions than brokers, a broker can lose one partition of a fetch and keep another. */
const PARTITIONS = [0, 1, 2, 3];
const FAULT_MS = 4_000;

const lineOf = (offset: number, value: string | null): string =>
  `${offset} ${value?.trimEnd()} ${value?.length}`;

class Reader {
  readonly machine: SimNode;
  /** The lines of each partition. A seek removes those that must come again. */
  readonly seen: string[][] = PARTITIONS.map(() => []);
  /** The pushes that had records. */
  pushCount = 0;
  failure: unknown;
  readonly #simulation: Simulation;
  readonly #consumer: Consumer;

  constructor(simulation: Simulation, site: Site, number: number) {
    this.#simulation = simulation;
    this.machine = simulation.node(`page-${number}`);
    const runtime = this.machine.runtime();
    const client = new ClusterClient({ runtime, bootstrap: site.host.urls });
    this.#countPushes(client);
    this.#consumer = new Consumer({ client, topics: "news", from: "earliest" });
    this.#read(number % 3 === 0).catch((error: unknown) => {
      this.failure = error;
    });
  }

  #countPushes(client: ClusterClient): void {
    const request = client.request.bind(client);
    client.request = (target, api, body, options) => {
      const onPush = options?.onPush;
      const counting: typeof onPush = (push) => {
        this.pushCount += push.records.length > 0 ? 1 : 0;
        onPush?.(push);
      };
      return request(target, api, body, onPush ? { ...options, onPush: counting } : options);
    };
  }

  async #read(isRestless: boolean): Promise<void> {
    for await (const record of this.#consumer) {
      this.seen[record.partition].push(lineOf(record.offset, record.text()));
      if (isRestless) {
        await this.#sometimesInterrupt(record.partition);
      }
    }
  }

  async #sometimesInterrupt(partition: number): Promise<void> {
    const simulation = this.#simulation;
    const choice = simulation.random.below(60);
    if (choice === 0) {
      const [first] = this.seen[partition].splice(-3);
      this.#consumer.seek("news", partition, { offset: Number.parseInt(first, 10) });
    } else if (choice === 1) {
      this.#consumer.pause();
      void simulation.sleep(700).then(() => this.#consumer.resume());
    } else if (choice === 2) {
      await simulation.sleep(1_000);
    }
  }
}

/** Writes plain records and transactions, and resolves to the values that were acknowledged. */
async function write(simulation: Simulation, site: Site, isOver: () => boolean): Promise<string[]> {
  const { random } = simulation;
  const producer = new Producer({ client: site.client });
  const transactions = new LateTransactions(site.client);
  const acknowledged: string[] = [];
  const send = async (name: string): Promise<void> => {
    // The largest records do not fit into a push.
    const value = name.padEnd(random.below(20) === 0 ? random.below(80_000) : 0);
    const record = { topic: "news", partition: random.below(PARTITIONS.length), value };
    if (random.below(8) > 0) {
      await producer.send(record);
    } else {
      await transactions.run((tx) => {
        tx.send(record);
        // A compacted topic refuses a record without a key, which aborts the transaction.
        tx.send({ topic: "keyed", key: random.below(2) === 0 ? null : "k", value: name });
      });
    }
    acknowledged.push(name);
  };
  const sends: Promise<unknown>[] = [];
  while (!isOver()) {
    sends.push(Promise.allSettled([send(`v${sends.length}`)]));
    await simulation.sleep(random.below(2) * random.below(800));
  }
  await Promise.all(sends);
  return acknowledged;
}

/** Returns each kind of fault, as a function of the broker's index. */
function faultsOf({ network, random }: Simulation, site: Site, readers: readonly Reader[]) {
  const { host, machines } = site;
  const onSomeLinks = (fault: (broker: SimNode, page: SimNode) => void) => (index: number) => {
    for (const { machine } of readers.filter(() => random.below(3) === 0)) {
      fault(machines[index], machine);
    }
  };
  const cutFromOtherBrokers = (index: number): void => {
    for (const other of machines.toSpliced(index, 1)) {
      network.partition(machines[index], other);
    }
  };
  return [
    (index: number) => host.hosts[index].crash({ powerLoss: true }, FAULT_MS / 2),
    (index: number) => host.hosts[index].stop(FAULT_MS / 2),
    (index: number) => machines[index].pause(FAULT_MS),
    cutFromOtherBrokers,
    onSomeLinks((broker, page) => network.reset(broker, page)),
    onSomeLinks((broker, page) => network.partition(broker, page, { oneWay: true })),
    onSomeLinks((broker, page) => network.setLink(broker, page, { bytesPerMs: 50 })),
    onSomeLinks((_, page) => page.pause(FAULT_MS)),
  ];
}

async function indexOfLeader(site: Site, partition: number): Promise<number> {
  let index = -1;
  await site.until(async () => {
    const { leaderId } = (await site.admin.describeTopic("news")).partitions[partition];
    index = site.host.hosts.findIndex(({ node }) => node?.nodeId === leaderId);
    return index >= 0;
  });
  return index;
}

async function readThroughFaults(simulation: Simulation): Promise<void> {
  const { network, random } = simulation;
  const site = await Site.start(simulation, "eu", { nodes: 3 });
  await site.admin.createTopic("news", { partitions: PARTITIONS.length, replicationFactor: 3 });
  await site.admin.createTopic("keyed", { partitions: 1, config: { "cleanup.policy": "compact" } });
  const readers = Array.from({ length: READERS }, (_, at) => new Reader(simulation, site, at));
  const whenAllGetPushes = async (): Promise<void> => {
    const before = readers.map(({ pushCount }) => pushCount);
    await site.until(
      () => readers.every(({ pushCount }, at) => pushCount > before[at]),
      () => readers.find(({ failure }) => failure)?.failure ?? "a reader gets no pushes",
    );
  };

  let isOver = false;
  const writing = write(simulation, site, () => isOver);
  await whenAllGetPushes();
  for (const faults = faultsOf(simulation, site, readers); faults.length > 0;) {
    const [fault] = faults.splice(random.below(faults.length), 1);
    fault(await indexOfLeader(site, random.below(PARTITIONS.length)));
    await simulation.sleep(FAULT_MS);
    network.heal();
    await site.until(() => site.host.hosts.every(({ isServing }) => isServing));
    await whenAllGetPushes();
  }
  isOver = true;
  const acknowledged = await writing;

  await site.readWhole("news");
  const stored = await site.records("news");
  expect(stored.map(({ value }) => value?.trimEnd())).toEqual(expect.arrayContaining(acknowledged));
  const log = PARTITIONS.map((partition) =>
    stored
      .filter((record) => record.partition === partition)
      .map(({ offset, value }) => lineOf(offset, value)),
  );
  // A held fetch lasts longer, so its end cannot make up for a missing push.
  await simulation.sleep(10_000);
  for (const { failure, seen } of readers) {
    expect({ failure, seen }).toEqual({ failure: undefined, seen: log });
  }
  const { partitions } = await site.admin.describeTopic("news");
  expect(partitions.some(({ leaderEpoch }) => leaderEpoch > 0)).toBe(true);
  expect(simulation.handlerErrors).toEqual([]);
}

it.each(Array.from({ length: SEEDS }, (_, at) => at + 1))(
  "each reader of a crowd gets exactly the log through faults: seed %i",
  (seed) => {
    const simulation = new Simulation({ seed, maxVirtualMs: 3_600_000 });
    return simulation.run(() => readThroughFaults(simulation));
  },
);
