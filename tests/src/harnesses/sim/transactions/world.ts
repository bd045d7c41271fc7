// Real code: orders come in, members of a group make an invoice of each in transactional runs, and brokers and members fail. In the end
// each order has one invoice, or one dead letter. Beside them, concurrent callers share commits.

import { Admin } from "@millrace/client-admin";
import { Consumer } from "@millrace/client-consumer";
import type { ClusterClient } from "@millrace/client-core";
import { Producer } from "@millrace/client-producer";
import type { ClientRuntime } from "@millrace/runtime";
import { type FaultOptions, type Simulation, swarmFaults } from "@millrace/simulation";
import { ClusterHost } from "../cluster/cluster-host.js";
import { describeSchedule, drawSchedule, type Fault } from "../cluster/faults.js";
import type { Planted } from "../cluster/planted-bugs.js";
import { ACCOUNTS, Callers, TRANSFERS } from "./callers.js";
import { groupId, Services } from "./services.js";

export const STORM_MS = 15_000;
/** Records are durable here, and must not get lost: the disks stay as they are. */
const kinds = [
  "kill",
  "controlled shutdown",
  "power loss",
  "freeze",
  "isolation",
  "cut off from nodes",
  "reset",
  "full disk",
  "slow disk",
] as const;
/** Ids are used up after 32,766: a few transactions are enough here. */
const FIRST_EPOCH = 32_762;

const RESULTS = ["bookings", "invoices", "orders-dead"] as const;

export interface Plan {
  readonly nodes: number;
  readonly schedule: readonly Fault[];
  readonly weather: FaultOptions;
  readonly partitions: number;
}

export function drawPlan({ random, seed }: Simulation): Plan {
  const nodes = random.below(2) === 0 ? 1 : 3;
  const { disk, network, node } = swarmFaults(seed);
  return {
    nodes,
    schedule: drawSchedule(random, { nodes, stormMs: STORM_MS, kinds, lastsMsMax: 4_000 }),
    weather: {
      disk: { ...disk, maxStallMs: Math.min(disk.maxStallMs, 1_000) },
      network: { ...network, partitionEveryMs: 0, maxSpikeMs: Math.min(network.maxSpikeMs, 500) },
      // Records from the future are refused, and that is right.
      node: { ...node, pauseEveryMs: 0, clockJumpEveryMs: 0 },
    },
    partitions: 1 + random.below(4),
  };
}

export interface WorldOptions {
  readonly simulation: Simulation;
  /** Of the members and the callers. */
  readonly Client: typeof ClusterClient;
}

export class World {
  readonly host: ClusterHost;
  readonly #simulation: Simulation;
  readonly #plan: Plan;
  readonly #options: WorldOptions;
  #phase = "starting";
  /** Orders that the brokers have. */
  orders = 0;

  constructor(options: WorldOptions) {
    const { simulation } = options;
    this.#options = options;
    this.#simulation = simulation;
    this.#plan = drawPlan(simulation);
    const planted: Planted = {
      changeBroker: (parts) => {
        const transactions = { ...parts.config.transactions, firstEpoch: FIRST_EPOCH };
        return { ...parts, config: { ...parts.config, transactions } };
      },
    };
    const { nodes } = this.#plan;
    this.host = new ClusterHost({
      simulation,
      nodes,
      broker: {},
      planted,
      decorate: (runtime) => runtime,
    });
  }

  describe(): string {
    const { nodes, schedule } = this.#plan;
    return `${this.#phase}\n  ${nodes} nodes, schedule:\n    ${describeSchedule(schedule)}`;
  }

  /** What is wrong, in words; undefined when all is well. */
  async run(): Promise<string | undefined> {
    const { host } = this;
    const simulation = this.#simulation;
    const { nodes, partitions, schedule, weather } = this.#plan;
    const cluster = { runtime: simulation.node("client").runtime(), bootstrap: host.urls };
    host.start();
    const admin = new Admin(cluster);
    while ((await admin.describeCluster()).brokers.length < nodes) {
      await simulation.sleep(50);
    }
    for (const name of ["orders", ACCOUNTS, TRANSFERS, ...RESULTS]) {
      const hasKeys = name === ACCOUNTS || name === "bookings";
      const config = { "min.insync.replicas": Math.min(2, nodes), "key.index": hasKeys };
      await admin.createTopic(name, { partitions, replicationFactor: nodes, config });
    }
    this.#phase = "stormy";
    simulation.setFaults(weather);
    const services = new Services({
      simulation,
      bootstrap: host.urls,
      Client: this.#options.Client,
      hasRefusals: true,
    });
    const callers = new Callers(simulation, new this.#options.Client(cluster));
    const calling = callers.run(STORM_MS);
    const sending = this.#send(new Producer({ ...cluster, deliveryTimeoutMs: 600_000 }));
    await Promise.all([host.unleash(schedule, () => undefined), simulation.sleep(STORM_MS)]);
    host.calm();
    this.#phase = "waiting for the orders";
    await sending;
    this.#phase = "waiting for the callers";
    await calling;
    await services.settle();
    const orders = await this.#valuesOf("orders", admin, cluster);
    this.orders = orders.length;
    let results: readonly string[] = [];
    while (results.length < orders.length) {
      this.#phase = `${results.length} of ${orders.length} orders have results\n    ${services.describe()}`;
      await simulation.sleep(1_000);
      results = await this.#results(admin, cluster);
    }
    this.#phase = "closing";
    await services.stop();
    results = await this.#results(admin, cluster);
    // An abandoned transaction hides later ones until its timeout.
    while ((await admin.transactions.list()).length > 0) {
      await simulation.sleep(1_000);
    }
    const transfers = [
      ...(await this.#valuesOf(TRANSFERS, admin, cluster)),
      ...(await this.#valuesOf(ACCOUNTS, admin, cluster)),
    ];
    await admin.close();
    return services.problem ?? differences(orders, results) ?? callers.problemWith(transfers);
  }

  async #send(producer: Producer): Promise<void> {
    const { random } = this.#simulation;
    const untilMs = this.#simulation.nowMs + STORM_MS;
    const sent: Promise<unknown>[] = [];
    for (let number = 0; this.#simulation.nowMs < untilMs; number++) {
      const key = String(random.below(20));
      sent.push(producer.send({ topic: "orders", key, value: `order ${number}` }));
      await this.#simulation.sleep(random.below(100));
    }
    await Promise.all(sent);
    await producer.close();
  }

  async #results(...cluster: Reading): Promise<readonly string[]> {
    const all = await Promise.all(RESULTS.map((topic) => this.#valuesOf(topic, ...cluster)));
    return all.flat();
  }

  /** All that readers of committed records see now. */
  async #valuesOf(topic: string, ...[admin, cluster]: Reading): Promise<readonly string[]> {
    const ends = await admin.listOffsets(topic, "latest");
    const open = new Map(ends.map(({ partition, offset }) => [partition, offset ?? 0]));
    const consumer = new Consumer({ ...cluster, topics: topic, from: "earliest" });
    const values: string[] = [];
    const isRead = (): boolean =>
      consumer.positions().every(({ partition, offset }) => offset >= (open.get(partition) ?? 0));
    await consumer.ready();
    const batches = consumer.batches();
    while (!isRead()) {
      const { value } = await batches.next();
      for (const record of value ?? []) {
        values.push(record.text() ?? "");
      }
    }
    await consumer.close();
    return values;
  }
}

type Reading = readonly [
  admin: Admin,
  cluster: { readonly runtime: ClientRuntime; readonly bootstrap: readonly string[] },
];

function differences(orders: readonly string[], results: readonly string[]): string | undefined {
  const counts = new Map(orders.map((order) => [order, 0]));
  for (const order of results) {
    counts.set(order, (counts.get(order) ?? 0) + 1);
  }
  const wrong = [...counts].filter(([, count]) => count !== 1);
  return wrong.length === 0
    ? undefined
    : `${wrong.length} orders of group ${groupId} have other than one result: ${wrong
        .slice(0, 5)
        .map(([order, count]) => `${order} has ${count}`)
        .join(", ")}`;
}
