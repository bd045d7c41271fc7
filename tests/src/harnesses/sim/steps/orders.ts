// A shop beside the agents, whose tenants' orders meet the other features of queues: keys, outcomes by hand,
// replacements, forwarded headers, and an operator who cancels, clears, pauses and retries. Its ledger is outside Millrace.

import type { Simulation } from "@millrace/simulation";
import { defineQueue, type Job, json, type Millrace, type Queue } from "millrace";

/** The value that each part gives. That of an offer is its confirmed answer. */
const parts = {
  charge: "charged",
  limited: "mailed",
  declined: "invoiced",
  rejected: "accepted",
  broken: "mended",
  children: "own tenant",
  forwarded: "forwarded",
  offer: "expired",
};
type Part = keyof typeof parts;

interface Order {
  readonly id: string;
  /** The id with the order's version. */
  readonly name: string;
  readonly tenant: string;
  readonly program: readonly Part[];
}

const limits = { maxRunningPerKey: 2, retry: { attempts: 3, backoffMs: 200 }, lockMs: 3_000 };
const orders = defineQueue("orders", {
  data: json<Order>(),
  result: json(),
  steps: true,
  ...limits,
});
const lines = defineQueue("lines", { result: json<string | null>(), ...limits });
const LEAVING = "leaving";
const TENANTS = ["large", "large", "small", LEAVING];

export class Orders {
  /** Each kind of broken promise, with its first example. */
  readonly problems = new Map<string, string>();
  readonly #simulation: Simulation;
  readonly #count: (fault: string) => void;
  /** By id: the orders that must end, in their latest version. */
  #open = new Map<string, Order>();
  /** By name: the values of an order's parts, and the answer that `notify` has confirmed. */
  #results = new Map<string, readonly unknown[]>();
  /** The results in the cluster that was lost. Those from before its cut are not given again. */
  #formerResults = new Map<string, readonly unknown[]>();
  readonly #answers = new Map<string, string>();
  /** By order and step: the idempotency key that the provider has seen. */
  readonly #charges = new Map<string, string>();
  readonly #limited = new Set<string>();
  #queue!: Queue<Order, Order>;
  #isMended = false;
  #number = 0;

  constructor(simulation: Simulation, count: (fault: string) => void) {
    this.#simulation = simulation;
    this.#count = count;
  }

  /** Gives the operator a client. */
  async connect(client: Millrace): Promise<void> {
    this.#queue = client.queue(orders);
    await Promise.all([this.#queue.ready(), client.queue(lines).ready()]);
  }

  /** Until the returned function is called, the operator knows only new orders, because its calls may be lost. */
  checkpoint(): () => void {
    const [open, results] = [this.#open, new Map(this.#results)];
    this.#open = new Map();
    return () => {
      [this.#open, this.#results, this.#formerResults] = [open, results, this.#results];
    };
  }

  work(client: Millrace): Promise<unknown> {
    const queue = client.queue(orders);
    return Promise.all([
      queue.work((job) => this.#handle(job, queue), { concurrency: 5 }),
      client.queue(lines).work(({ key }) => key && Buffer.from(key).toString()),
    ]);
  }

  async act(): Promise<void> {
    const queue = this.#queue;
    const order = this.#pick([...this.#open.values()]);
    const deeds: Record<string, () => unknown> = {
      "an order": () => this.#add(),
      "an answered offer": () => this.#add(["offer"]).then((it) => this.#answer(it)),
      "a late or second answer": () =>
        this.#answer(
          this.#pick([...this.#open.values()].filter((it) => it.program.includes("offer"))),
        ),
      "a replacement": () => this.#replace(),
      "a cancel": () => order && this.#open.delete(order.id) && queue.remove(order.id),
      "a cleared tenant": () => queue.clear({ key: LEAVING }),
      "a paused tenant": () => queue[this.#pick(["pause", "resume"] as const)]({ key: "large" }),
      "a retry of an order": () => order && this.#retry(order),
    };
    const [name, deed] = this.#pick(Object.entries(deeds));
    this.#count(name);
    await deed();
  }

  async finish(): Promise<void> {
    this.#isMended = true;
    await this.#queue.resume({ key: "large" });
    const left = (): Order[] =>
      [...this.#open.values()].filter((it) => it.tenant !== LEAVING && !this.#results.has(it.name));
    for (let round = 0; round < 80 && left().length > 0; round++) {
      await Promise.all(left().map((order) => this.#retry(order)));
      await this.#simulation.sleep(5_000);
    }
    for (const order of left()) {
      const job = await this.#queue.job(order.id, { steps: true });
      this.#note(`an order stays ${job.state}`, JSON.stringify(job));
    }
    for (const { name, program } of this.#open.values()) {
      for (const [at, value] of this.#results.get(name)?.entries() ?? []) {
        const part = program[at] as Part;
        const expected = (part === "offer" ? this.#answers.get(name) : undefined) ?? parts[part];
        if (value !== expected) {
          this.#note(`the part ${part} has a wrong value`, `${name} got ${value} for ${expected}`);
        }
      }
    }
  }

  async #handle(job: Job<typeof orders>, queue: Queue<Order, Order>): Promise<unknown> {
    const { name, program, tenant } = job.data;
    const steps: Record<Part, (step: string) => Promise<unknown>> = {
      charge: (step) => job.step(step, ({ id }) => this.#charge(`${name} ${step}`, id)),
      limited: (step) =>
        job.step<unknown>(step, ({ id }) =>
          this.#limited.size < this.#limited.add(id).size
            ? job.postpone({ delayMs: 500 })
            : parts.limited,
        ),
      declined: (step) =>
        job
          .step(step, () => Promise.reject(Object.assign(new Error("declined"), { status: 402 })))
          .catch(({ status }) => status === 402 && parts.declined),
      rejected: (step) =>
        job.step<unknown>(step, () => (this.#isMended ? parts.rejected : job.reject())),
      broken: (step) =>
        job
          .step(step, () => (this.#isMended ? parts.broken : Promise.reject(new Error("503"))))
          .finally(() => job.step(`${step} shown`, () => undefined)),
      children: (step) =>
        job
          .children(step, lines, [1, 2])
          .then((keys) => keys.every((key) => key === tenant) && parts.children),
      forwarded: (step) =>
        job.step(step, async () => {
          // A repeat of this step is another job, with another key for its charge.
          const id = `${name} follower ${++this.#number}`;
          const data = { id, name: id, tenant, program: ["charge"] } as const;
          await queue.add(data, { key: tenant, headers: job.headers });
          return parts.forwarded;
        }),
      offer: async () => (await job.waitFor("offer", { timeoutMs: 3_000 })) ?? parts.offer,
    };
    const values = [];
    for (const [at, part] of program.entries()) {
      values.push(await steps[part](`${at}`));
    }
    this.#results.set(name, values);
    return null;
  }

  #charge(subject: string, key: string): string {
    if ((this.#charges.get(subject) ?? key) !== key) {
      this.#note("a charge has two keys", subject);
    }
    if (this.#charges.entries().some(([other, its]) => its === key && other !== subject)) {
      this.#note("two charges have one key", key);
    }
    this.#charges.set(subject, key);
    return parts.charge;
  }

  #draw(id: string, given?: readonly Part[]): Order {
    const plain = Object.keys(parts).filter((part) => part !== "offer") as Part[];
    const program = [...(given ?? []), this.#pick(plain), this.#pick(plain)];
    const tenant = this.#open.get(id)?.tenant ?? this.#pick(TENANTS);
    const order = { id, name: `${id}@${++this.#number}`, tenant, program };
    this.#open.set(id, order);
    return order;
  }

  async #add(start?: readonly Part[]): Promise<Order> {
    const order = this.#draw(`order-${++this.#number}`, start);
    await this.#queue.add(order, { id: order.id, key: order.tenant });
    return order;
  }

  /** A replacement gets no notifications, so these orders have no offers. */
  async #replace(): Promise<void> {
    const id = [...this.#open.keys()].find((it) => it.startsWith("draft-"));
    const order = this.#draw(id ?? `draft-${++this.#number}`);
    await this.#queue.add(order, { id: order.id, key: order.tenant, replace: true, delayMs: 500 });
  }

  async #answer(order: Order | undefined): Promise<void> {
    const value = `answer ${++this.#number}`;
    if (order !== undefined && (await this.#queue.notify(order.id, "offer", value))) {
      if (this.#answers.has(order.name)) {
        this.#note("two answers are confirmed", order.name);
      }
      this.#answers.set(order.name, value);
    }
  }

  /** The operator does what the job's error advises. */
  async #retry({ id, name }: Order): Promise<void> {
    const job = await this.#queue.job(id);
    const former = this.#formerResults.get(name);
    if (job.state === "done" && former !== undefined && !this.#results.has(name)) {
      this.#results.set(name, former);
    }
    const from = /from: "(.+?)"/.exec(("error" in job && job.error) || "")?.[1];
    if (job.state === "failed" && (await this.#queue.retry(id, from ? { from } : {})) && from) {
      this.#count("a retry from a step");
    }
  }

  #note(kind: string, example: string): void {
    this.problems.set(kind, this.problems.get(kind) ?? example);
  }

  #pick<T>(choices: readonly T[]): T {
    return choices[this.#simulation.random.below(Math.max(1, choices.length))] as T;
  }
}
