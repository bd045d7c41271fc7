// A consumer group with a drawn kind of reader, options, load and trouble.

import type { Consumer, ConsumerRecord, Millrace } from "millrace";
import {
  missingAfterDrain,
  NAME,
  never,
  type Place,
  range,
  type Scene,
  type Service,
} from "./service.js";

const lines = {
  fails: /has failed \d+ times/,
  "times out": /has failed \d+ times/,
  "outlasts its timeout": /may hang.*signal/,
  hangs: /may hang/,
  crashes: /./,
  "pauses for ever": /has paused/,
  "commits no more": /stopped committing/,
  "hangs after its commit": /./,
  leaves: /has no members/,
};
type Trouble = keyof typeof lines;

const ofAll: readonly Trouble[] = ["hangs", "crashes", "pauses for ever", "leaves"];
const ofRuns: readonly Trouble[] = [
  ...ofAll,
  "fails",
  "fails",
  "times out",
  "outlasts its timeout",
];
const ofLoops: readonly Trouble[] = [...ofAll, "commits no more", "hangs after its commit"];

const DAY_MS = 86_400_000;
const TROUBLE_FROM_MS = 20_000;
const PATIENT = { attempts: 1_000_000, backoffMaxMs: 10_000 };

function draw({ pick }: Scene) {
  const reader = pick("run", "run", "runBatches", "runBatches", "records", "batches", "poll");
  const isRun = reader.startsWith("run");
  const trouble = pick(undefined, pick(...(isRun ? ofRuns : ofLoops)));
  const commitsByHand = !isRun && (trouble === "commits no more" || pick(false, true));
  return {
    reader,
    trouble,
    commitsByHand,
    commitIntervalMs: commitsByHand ? 5_000 : pick(5_000, 5_000, 5_000, trouble ? 5_000 : 100_000),
    members: pick(1, 1, 2),
    partitions: pick(1, 2, 6),
    /** The time of one call or body. */
    workMs: pick(0, 300, 5_000, trouble ? 1_000 : 40_000),
    concurrency: pick(1, 1, 4),
    orderBy: pick<"key" | "partition">("partition", "key"),
    isTransactional: pick(false, false, true),
    lingerMs: pick(0, 2_000, 90_000, trouble ? 20_000 : 300_000),
    maxRecords: pick(1, 7, 500),
    /** A sound handler's first attempt at some records fails. */
    isFlaky: isRun && pick(false, true),
    backlog: pick(0, 10, 60),
    sendEveryMs: trouble ? pick(4_000, 15_000) : pick(4_000, 15_000, 100_000),
    eventAgeMs: pick(0, 0, DAY_MS),
  };
}

const nameOf = ({ offset, partition }: Place): string => `${partition}@${offset}`;

export class GroupService implements Service {
  readonly notices = [];
  readonly plan: ReturnType<typeof draw>;
  troubledAtMs: number | undefined;
  culprit: Place | undefined;
  readonly #scene: Scene;
  readonly #sent: string[] = [];
  readonly #handled = new Set<string>();
  readonly #tried = new Set<string>();
  readonly #consumers = new Set<Consumer>();
  #troubleFromMs = 0;
  #isEnding = false;

  constructor(scene: Scene) {
    this.#scene = scene;
    this.plan = draw(scene);
  }

  get kind(): string {
    return this.plan.reader;
  }

  get trouble(): Trouble | undefined {
    return this.plan.trouble;
  }

  get expected(): Service["expected"] {
    return this.trouble && { kind: "stalled-group", text: lines[this.trouble] };
  }

  get handledCount(): number {
    return this.#handled.size;
  }

  async start(): Promise<void> {
    const { client, connect, simulation } = this.#scene;
    const { backlog, members, partitions } = this.plan;
    await client.admin().createTopic(NAME, { partitions });
    await this.#send(backlog);
    this.#troubleFromMs = simulation.nowMs + TROUBLE_FROM_MS;
    for (const _ of range(members)) {
      void this.#live(connect());
    }
    void this.#keepSending();
  }

  #open(client: Millrace): Consumer {
    const { commitIntervalMs, commitsByHand } = this.plan;
    const commits = commitsByHand ? { autoCommit: false } : { commitIntervalMs };
    const consumer = client.consumer({ group: NAME, topics: NAME, from: "earliest", ...commits });
    this.#consumers.add(consumer);
    return consumer;
  }

  async mend(line: string, run: (command: string) => Promise<string>): Promise<readonly string[]> {
    const { client, simulation } = this.#scene;
    await this.#stopAll();
    // The manual's way to skip a record that health has named.
    const [, partition] = /stuck at offset \d+ of orders-(\d+) .* and has failed/.exec(line) ?? [];
    if (partition !== undefined) {
      await run(
        `groups reset-offsets ${NAME} --topic ${NAME} --partition ${partition} --to +1 --yes`,
      );
    }
    const culprit = this.culprit && nameOf(this.culprit);
    const isBad = this.trouble === "fails" || this.trouble === "times out";
    void client.consumer({ group: NAME, topics: NAME, from: "earliest" }).runBatches(
      (records) => {
        if (isBad && records.some((record) => nameOf(record) === culprit)) {
          throw new Error("the row is still refused");
        }
        this.#finish(records);
      },
      { deadLetter: `${NAME}-dead`, lingerMs: 0 },
    );
    const sound = this.#sent.filter((name) => name !== culprit);
    return await missingAfterDrain(simulation, sound, this.#handled);
  }

  async #stopAll(): Promise<void> {
    this.#isEnding = true;
    const options = { timeoutMs: 0, loopTimeoutMs: 0 };
    await Promise.all(Array.from(this.#consumers, (consumer) => consumer.close(options)));
    await this.#scene.simulation.sleep(1_000);
  }

  async #send(count: number): Promise<void> {
    const { client, simulation } = this.#scene;
    const { eventAgeMs, partitions } = this.plan;
    const records = range(count).map((index) => ({
      topic: NAME,
      partition: index % partitions,
      key: `customer-${simulation.random.below(4)}`,
      value: "an order",
      timestamp: this.#scene.nowMs() - eventAgeMs,
    }));
    const producer = client.producer();
    this.#sent.push(...(await Promise.all(records.map((it) => producer.send(it)))).map(nameOf));
  }

  async #keepSending(): Promise<void> {
    while (!this.#isEnding) {
      await this.#send(this.plan.partitions);
      await this.#scene.simulation.sleep(this.plan.sendEveryMs);
    }
  }

  /** A supervisor starts a crashed process again. */
  async #live(client: Millrace): Promise<void> {
    while (!this.#isEnding) {
      const consumer = this.#open(client);
      await this.#read(consumer).catch(() => undefined);
      await consumer.close({ timeoutMs: 0, loopTimeoutMs: 0 });
      this.#consumers.delete(consumer);
      await this.#scene.simulation.sleep(3_000);
    }
  }

  async #read(consumer: Consumer): Promise<void> {
    const { concurrency, isTransactional, lingerMs, maxRecords, orderBy, reader } = this.plan;
    const shared = {
      concurrency,
      ...(this.trouble !== "crashes" && { retry: PATIENT }),
      ...(this.trouble === "times out" && { timeoutMs: 21_000, holdAfterTimeout: false }),
      ...(this.trouble === "outlasts its timeout" && { timeoutMs: 21_000 }),
    };
    const handle = (records: readonly ConsumerRecord[]) => this.#handle(consumer, records);
    if (reader === "run") {
      const options = { ...shared, orderBy, transactional: isTransactional };
      await consumer.run((record) => handle([record]), options);
    } else if (reader === "runBatches") {
      await consumer.runBatches(handle, { ...shared, lingerMs, maxRecords });
    } else if (reader === "records") {
      for await (const record of consumer) {
        await handle([record]);
      }
    } else if (reader === "batches") {
      for await (const batch of consumer.batches()) {
        await handle([...batch]);
      }
    } else {
      while (!this.#isEnding) {
        await handle(await consumer.poll({ maxRecords, timeoutMs: 10_000 }));
      }
    }
  }

  async #handle(consumer: Consumer, records: readonly ConsumerRecord[]): Promise<void> {
    const { pick, simulation } = this.#scene;
    const { commitsByHand, isFlaky, trouble, workMs } = this.plan;
    const [first] = records;
    if (first === undefined) {
      return;
    }
    if (
      trouble !== undefined &&
      this.culprit === undefined &&
      simulation.nowMs >= this.#troubleFromMs
    ) {
      const { offset, partition } = pick(...records);
      this.culprit = { offset, partition };
      this.troubledAtMs = simulation.nowMs;
    }
    const { culprit } = this;
    if (culprit !== undefined && records.some((record) => nameOf(record) === nameOf(culprit))) {
      await this.#strike(consumer, records, culprit);
    } else if (isFlaky && !trouble && first.offset % 5 === 3 && !this.#tried.has(nameOf(first))) {
      this.#tried.add(nameOf(first));
      throw new Error("the database has restarted");
    }
    await simulation.sleep(workMs);
    this.#finish(records);
    if (commitsByHand) {
      const forgotten = trouble === "commits no more" ? culprit?.partition : undefined;
      const ends = new Map(records.map(({ offset, partition }) => [partition, offset + 1]));
      const positions = [...ends].filter(([partition]) => partition !== forgotten);
      await consumer.commit(
        positions.map(([partition, offset]) => ({ topic: NAME, partition, offset })),
      );
    }
  }

  async #strike(
    consumer: Consumer,
    records: readonly ConsumerRecord[],
    { partition }: Place,
  ): Promise<void> {
    const { trouble } = this.plan;
    if (trouble === "fails" || trouble === "crashes") {
      throw new Error("the row is refused");
    }
    if (trouble === "pauses for ever") {
      consumer.pause([{ topic: NAME, partition }]);
    } else if (trouble === "leaves") {
      // A group is behind only with a record that it has not processed.
      void this.#stopAll().then(() => this.#send(this.plan.partitions));
    } else if (trouble === "hangs after its commit") {
      this.#finish(records);
      await consumer.commit();
      await never();
    } else if (trouble !== "commits no more") {
      await never();
    }
  }

  #finish(records: readonly ConsumerRecord[]): void {
    for (const record of records) {
      this.#handled.add(nameOf(record));
    }
  }
}
