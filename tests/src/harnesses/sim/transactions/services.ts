// The members of a group in the simulated cluster. Each makes an invoice of every order that it gets; they come and go, and die.

import { Consumer, type ResultsOutlet } from "@millrace/client-consumer";
import type { ClusterClient } from "@millrace/client-core";
import { Producer } from "@millrace/client-producer";
import { GroupResults } from "@millrace/client-producer/transactions";
import type { SimNode, Simulation } from "@millrace/simulation";
import { keyOn } from "millrace/internal";
import { reusingEncoder } from "../../../support/reused-buffer.js";

export const groupId = "billing";

export interface ServicesOptions {
  readonly simulation: Simulation;
  readonly bootstrap: readonly string[];
  readonly Client: typeof ClusterClient;
  /** Each invoice comes with a record in "reminders" that has this delay. Default: none. */
  readonly reminderDelayMs?: number;
  /** Some invoices are refused by the broker, and some are appends to a few keys of "bookings". */
  readonly hasRefusals?: boolean;
}

interface Service {
  readonly consumer: Consumer;
  readonly running: Promise<void>;
}

const MEMBERS = 2;
const LEAVE_EVERY_MS = 4_000;
/** Attempts that fail, and orders that always do. */
const FAILING_SHARE = 0.05;
const HOPELESS = /7$/;
const REFUSED = /[05]3$/;
const BOOKED = /[12]$/;
const FAR_FUTURE_MS = 9e12;

export class Services {
  /** What ended a member that should have gone on. */
  problem: string | undefined;
  readonly #options: ServicesOptions;
  readonly #machines: readonly SimNode[];
  readonly #services = new Map<SimNode, Service>();
  readonly #churn: Promise<void>;
  #isOver = false;
  #wake: () => void = () => undefined;

  constructor(options: ServicesOptions) {
    this.#options = options;
    this.#machines = Array.from({ length: MEMBERS }, (_, index) =>
      options.simulation.node(`member-${index + 1}`),
    );
    for (const machine of this.#machines) {
      this.#join(machine);
    }
    this.#churn = this.#comeAndGo();
  }

  /** What keeps the members, in words. */
  describe(): string {
    return [...this.#services]
      .map(([{ name }, { consumer }]) => `${name}: ${JSON.stringify(consumer.health())}`)
      .join("\n    ");
  }

  /** From now on nobody leaves any more. */
  async settle(): Promise<void> {
    this.#isOver = true;
    await this.#churn;
  }

  async stop(): Promise<void> {
    this.#wake();
    await this.settle();
    const all = [...this.#services.values()];
    await Promise.all(all.map(({ consumer }) => consumer.close()));
    await Promise.all(all.map(({ running }) => running));
    for (const machine of this.#machines) {
      machine.crash();
    }
  }

  #join(machine: SimNode): void {
    const { bootstrap, Client, hasRefusals, reminderDelayMs, simulation } = this.#options;
    const { random } = simulation;
    const client = new Client({ runtime: machine.runtime(), bootstrap });
    const encode = reusingEncoder();
    const producer = new Producer({ client });
    const consumer = new Consumer({
      client,
      outlet: {
        prepare: () => Promise.resolve(),
        send: (letter) => producer.send(letter),
        results: (reader): Promise<ResultsOutlet> =>
          Promise.resolve(new GroupResults(client, reader)),
      },
      group: groupId,
      topics: "orders",
      from: "earliest",
      sessionTimeoutMs: 6_000,
    });
    const running = consumer
      .run(
        async (order, tx) => {
          const value = order.text() ?? "";
          if (hasRefusals && BOOKED.test(value)) {
            const book = keyOn(client, "bookings", `book ${random.below(2)}`);
            const { version } = await book.latest();
            tx.append(book, { value: encode(value) }, { expect: version });
          } else {
            const timestamp = hasRefusals && REFUSED.test(value) ? FAR_FUTURE_MS : undefined;
            tx.send({ topic: "invoices", key: order.key, value: encode(value), timestamp });
          }
          if (reminderDelayMs !== undefined) {
            tx.send({ topic: "reminders", value, delayMs: reminderDelayMs });
          }
          await simulation.sleep(random.below(30));
          if (HOPELESS.test(value) || random.float() < FAILING_SHARE) {
            throw new Error("not this time");
          }
        },
        {
          transactional: true,
          concurrency: 1 + random.below(8),
          orderBy: random.below(2) === 0 ? "key" : "partition",
          // While a record waits for long, many behind it are done out of turn.
          retry: { attempts: 3, backoffMs: random.below(2) === 0 ? 20 : 1_000 },
          deadLetter: "orders-dead",
        },
      )
      .catch((error: unknown) => {
        this.problem ??= `${machine.name} ended: ${String(error)}`;
      });
    this.#services.set(machine, { consumer, running });
  }

  /** Half of them say goodbye. Now and then both die a few times, each before it has done much. */
  async #comeAndGo(): Promise<void> {
    const { simulation } = this.#options;
    const { random } = simulation;
    for (;;) {
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
        void simulation.sleep(random.float() * 2 * LEAVE_EVERY_MS).then(resolve);
      });
      for (let deaths = random.below(8) < 2 ? 3 : 0; deaths > 0 && !this.#isOver; deaths--) {
        for (const machine of this.#machines) {
          machine.crash();
          this.#join(machine);
        }
        await simulation.sleep(random.below(1_500));
      }
      const machine = this.#machines[random.below(MEMBERS)];
      if (this.#isOver || machine === undefined) {
        return;
      }
      if (random.below(2) === 0) {
        await Promise.race([
          this.#services.get(machine)?.consumer.close(),
          simulation.sleep(5_000),
        ]);
      }
      machine.crash();
      this.#join(machine);
    }
  }
}
