// Members of a group when a process stands still, or the coordinator is away, in virtual time.

import { type ClientRuntime, silentLogger } from "@millrace/runtime";
import { Simulation } from "@millrace/simulation";
import { Millrace } from "millrace";
import { describe, expect, it } from "vitest";
import { BrokerHost, brokerPort } from "../../harnesses/sim/broker-host.js";

const topic = "orders";
const PARTITIONS = 4;
const bootstrap = `ws://broker:${brokerPort}`;

type Consumer = ReturnType<Millrace["consumer"]>;

class World {
  readonly simulation: Simulation;
  readonly broker: BrokerHost;
  readonly #clients: Millrace[] = [];

  private constructor(simulation: Simulation) {
    this.simulation = simulation;
    this.broker = new BrokerHost({ simulation, machine: simulation.node("broker"), broker: {} });
    this.broker.start();
  }

  /** Runs `body` in a world of its own, with a topic. */
  static run<T>(seed: number, body: (world: World) => Promise<T>): Promise<T> {
    const simulation = new Simulation({ seed, maxVirtualMs: 300_000 });
    return simulation.run(async () => {
      const world = new World(simulation);
      await world.client("office").admin().createTopic(topic, { partitions: PARTITIONS });
      const result = await body(world);
      await Promise.all(world.#clients.map((client) => client.close()));
      return result;
    });
  }

  client(machine: string): Millrace {
    return this.clientOn(this.simulation.node(machine).runtime());
  }

  clientOn(runtime: ClientRuntime): Millrace {
    const client = new Millrace({ bootstrap, runtime, logger: silentLogger });
    this.#clients.push(client);
    return client;
  }

  async until(isSo: () => boolean | Promise<boolean>): Promise<void> {
    while (!(await isSo())) {
      await this.simulation.sleep(100);
    }
  }
}

/** Reads until the consumer closes. `work` is to be awaited for each record, or for the records of a batch. */
type Reader = (
  consumer: Consumer,
  work: (partition: number, recordCount: number) => Promise<void>,
) => Promise<void>;

const readers: Readonly<Record<string, Reader>> = {
  "run()": (consumer, work) => consumer.run(({ partition }) => work(partition, 1)),
  "a loop": async (consumer, work) => {
    for await (const { partition } of consumer) {
      await work(partition, 1);
    }
  },
  "a loop over batches": async (consumer, work) => {
    for await (const { partition, recordCount } of consumer.batches()) {
      await work(partition, recordCount);
    }
  },
};

interface Begun {
  readonly member: string;
  readonly partition: number;
  readonly atMs: number;
}

/** Longer than a session. */
const FROZEN_MS = 45_000;

/** Two members share the work, and one of them stands still. */
async function standStill(world: World, reader: Reader) {
  const { simulation } = world;
  const begun: Begun[] = [];
  const assignments: { readonly member: string; readonly atMs: number }[] = [];
  const join = (member: string): Consumer => {
    const runtime = simulation.node(member).runtime();
    const consumer = world.clientOn(runtime).consumer({
      group: "billing",
      topics: topic,
      from: "earliest",
      onAssigned: () => void assignments.push({ member, atMs: simulation.nowMs }),
    });
    void reader(consumer, async (partition, recordCount) => {
      begun.push({ member, partition, atMs: simulation.nowMs });
      await runtime.clock.sleep(10 * recordCount);
    });
    return consumer;
  };
  const members = [join("frozen"), join("other")];
  await world.until(() => members.every((each) => each.partitions().length === PARTITIONS / 2));

  const producer = world.client("office").producer();
  let isSending = true;
  const sending = (async () => {
    const records = Array.from({ length: 200 }, (_, number) => {
      return { topic, partition: number % PARTITIONS, value: String(number) };
    });
    while (isSending) {
      // As much as the members can do in a second: they always have records at hand.
      await Promise.all([producer.send(records), simulation.sleep(1_000)]);
    }
  })();
  await simulation.sleep(2_500);
  simulation.node("frozen").pause(FROZEN_MS);
  const wokeAtMs = simulation.nowMs + FROZEN_MS;
  await simulation.sleep(FROZEN_MS + 5_000);
  isSending = false;
  await sending;
  return { assignments, begun, wokeAtMs };
}

describe("a member that stood still for longer than its session", () => {
  it.each(Object.entries(readers))(
    "begins nothing before it has partitions again: %s",
    async (_, reader) => {
      for (let seed = 1; seed <= 5; seed++) {
        const { assignments, begun, wokeAtMs } = await World.run(seed, (world) =>
          standStill(world, reader),
        );
        const isAwake = ({ member, atMs }: { member: string; atMs: number }): boolean =>
          member === "frozen" && atMs >= wokeAtMs;
        const againAtMs = assignments.find(isAwake)?.atMs ?? Number.POSITIVE_INFINITY;
        const early = begun.filter((each) => isAwake(each) && each.atMs < againAtMs);
        expect({ seed, early }).toEqual({ seed, early: [] });
        expect(begun.some(isAwake)).toBe(true);
        const taken = begun.filter(({ member, atMs }) => member === "other" && atMs < wokeAtMs);
        expect(new Set(taken.map(({ partition }) => partition)).size).toBe(PARTITIONS);
      }
    },
  );
});

describe("a member whose run has failed", () => {
  it("gives its partitions to others when no other begins, and gets some again when one does", () =>
    World.run(1, async (world) => {
      const { simulation } = world;
      const join = (member: string): Consumer =>
        world.client(member).consumer({ group: "billing", topics: topic, from: "earliest" });
      const [one, other] = [join("one"), join("other")];
      let isBroken = true;
      const read = (): Promise<void> =>
        one.run(() => {
          if (isBroken) {
            throw new Error("no database");
          }
        });
      await world.client("office").producer().send({ topic, partition: 0, value: "paid" });
      await expect(read()).rejects.toThrow("no database");
      const others = other.run(() => {});
      // The next run comes in time.
      await simulation.sleep(3_000);
      await expect(read()).rejects.toThrow("no database");
      await simulation.sleep(3_000);
      expect(other.partitions()).toHaveLength(PARTITIONS / 2);
      await world.until(() => other.partitions().length === PARTITIONS);
      // Whoever looks how far the group is does not read.
      expect(await one.lag()).toEqual([]);
      isBroken = false;
      const again = read();
      await world.until(() => one.partitions().length === PARTITIONS / 2);
      await Promise.all([one.close(), other.close()]);
      await Promise.all([again, others]);
    }));
});

describe("a member that stood still while it took over partitions", () => {
  it("is not told that it has them when another member does by now", async () => {
    let takenOver = 0;
    for (let pauseAtMs = 0; pauseAtMs < 40; pauseAtMs += 2) {
      const wrong = await World.run(1, async (world) => {
        const { simulation } = world;
        const owners = new Map<number, string>();
        const problems: string[] = [];
        for (const member of ["frozen", "other"]) {
          const consumer = world.client(member).consumer({
            group: "billing",
            topics: topic,
            onAssigned: (partitions) => {
              for (const { partition } of partitions) {
                const owner = owners.get(partition);
                if (owner !== undefined) {
                  problems.push(`${member} got ${partition}, which ${owner} has`);
                }
                owners.set(partition, member);
              }
            },
            onRevoked: (partitions) => {
              for (const { partition } of partitions) {
                owners.delete(partition);
              }
            },
          });
          void consumer.run(() => {});
          await simulation.sleep(pauseAtMs);
          if (member === "frozen") {
            simulation.node(member).pause(FROZEN_MS);
          }
        }
        await simulation.sleep(FROZEN_MS - 1_000);
        takenOver += [...owners.values()].filter((owner) => owner === "other").length;
        await simulation.sleep(10_000);
        return problems;
      });
      expect({ pauseAtMs, wrong }).toEqual({ pauseAtMs, wrong: [] });
    }
    expect(takenOver).toBeGreaterThan(0);
  });
});

describe("a handler that blocks its process for longer than a session", () => {
  it("is called once for each record, and the group gets on", async () => {
    const seen: (string | null)[] = [];
    await World.run(1, async (world) => {
      const machine = world.simulation.node("member");
      const runtime = machine.runtime();
      const client = world.clientOn(runtime);
      const values = ["a", "b", "c"];
      await client.producer().send(values.map((value) => ({ topic, partition: 0, value })));
      const consumer = client.consumer({ group: "billing", topics: topic, from: "earliest" });
      void consumer.run(async (record) => {
        seen.push(record.text());
        machine.pause(FROZEN_MS);
        await runtime.clock.sleep(1);
      });
      await world.until(async () => {
        const offsets = await world.client("office").admin().listGroupOffsets("billing");
        return seen.length > 6 || offsets.some(({ offset }) => offset === values.length);
      });
    });
    expect(seen).toEqual(["a", "b", "c"]);
  });
});

describe("records that were at work when their process ended twice", () => {
  it("run alone, and those that had not begun do not", () =>
    World.run(1, async (world) => {
      const { simulation } = world;
      const values = Array.from({ length: 400 }, (_, number) => String(number));
      const records = values.map((value) => ({ topic, partition: 0, key: value, value }));
      await world.client("office").producer().send(records);
      const alone = new Set<string | null>();
      const done = new Set<string | null>();
      let working = 0;
      const live = (life: number): void => {
        const runtime = simulation.node(`life-${life}`).runtime();
        // Nobody closes it: its process ends.
        const client = new Millrace({ bootstrap, runtime, logger: silentLogger });
        const consumer = client.consumer({ group: "billing", topics: topic, from: "earliest" });
        working = 0;
        const work = async (record: { text(): string | null }): Promise<void> => {
          working++;
          await runtime.clock.sleep(300);
          if (working === 1) {
            alone.add(record.text());
          }
          working--;
          done.add(record.text());
        };
        void consumer.run(work, { concurrency: 32, orderBy: "key", retry: { attempts: 5 } });
      };
      for (let life = 1; life <= 2; life++) {
        const before = done.size;
        live(life);
        await world.until(() => done.size > before);
        simulation.node(`life-${life}`).crash();
      }
      alone.clear();
      live(3);
      await world.until(() => done.size === values.length);
      simulation.node("life-3").crash();
      expect(alone.size).toBeGreaterThan(0);
      expect(alone.size).toBeLessThan(32 + 32);
    }));
});

describe("a record that fails while the coordinator is away", () => {
  const failing = async (world: World, attempts: number): Promise<readonly number[]> => {
    const { simulation } = world;
    const client = world.client("member");
    await client.producer().send({ topic, partition: 0, value: "first" });
    await client.producer().send({ topic, partition: 0, value: "second" });
    const seen: number[] = [];
    const consumer = client.consumer({ group: "billing", topics: topic, from: "earliest" });
    void consumer.run(
      async (record, { attempt }) => {
        if (record.text() === "first") {
          seen.push(attempt);
        }
        if (attempt === 1 && record.text() === "first") {
          world.broker.crash({}, 10_000);
          // The member does not know any more whether the partition is its own.
          await simulation.sleep(5_000);
          throw new Error("the broker is gone");
        }
      },
      { retry: { attempts, backoffMs: 100 }, deadLetter: "orders-dead" },
    );
    const admin = client.admin();
    const committed = async (): Promise<number> => {
      const offsets = await admin.listGroupOffsets("billing");
      return offsets.find(({ partition }) => partition === 0)?.offset ?? 0;
    };
    await world.until(async () => (await committed()) === 2);
    return seen;
  };

  it("is tried again", async () => {
    expect(await World.run(1, (world) => failing(world, 3))).toEqual([1, 2]);
  });

  it("goes to the dead letters after its last attempt", async () => {
    const letters = await World.run(1, async (world) => {
      await failing(world, 1);
      return world.client("office").admin().listOffsets("orders-dead", "latest");
    });
    expect(letters.reduce((sum, { offset }) => sum + (offset ?? 0), 0)).toBe(1);
  });
});
