// A client as a process of its own: `client.js OPTIONS`, as JSON. SIGTERM ends it when it has finished what it is at. A member of the
// group says goodbye, a producer waits for its answers, a follower ends once it has read as far as the message says that it gets.

import { setTimeout as sleep } from "node:timers/promises";
import { Consumer } from "@millrace/client-consumer";
import { createNodeRuntime, createStderrLogger } from "@millrace/runtime/node";
import { Prng } from "@millrace/simulation";
import { ReaderWitness, writerOf } from "../sim/cluster/witness.js";
import { noteRecord, SimFollower, SimProducer, topic } from "../sim/workload.js";
import { DiaryFile } from "./diary-file.js";
import { realSurroundings } from "./surroundings.js";

export interface ClientOptions {
  readonly role: "producer" | "follower" | "member";
  readonly name: string;
  readonly diary: string;
  readonly bootstrap: readonly string[];
  readonly partitions: number;
  readonly seed: number;
}

/** Handlers that fail the first time. */
const FAILING_SHARE = 0.002;
const HEALTH_EVERY_MS = 5_000;

const options = JSON.parse(process.argv[2] ?? "{}") as ClientOptions;
const { bootstrap, name, partitions } = options;
const diary = new DiaryFile(options.diary);
const runtime = createNodeRuntime({ logger: createStderrLogger({ level: "debug" }) });
const random = Prng.fromSeed(options.seed).fork(name);
const surroundings = realSurroundings(random);

const stopped = new Promise<void>((resolve) => process.once("SIGTERM", () => resolve()));

const roles: Readonly<Record<ClientOptions["role"], () => Promise<void>>> = {
  async producer() {
    const producer = new SimProducer(surroundings, runtime, {
      name,
      ledger: writerOf(diary),
      options: {
        bootstrap,
        partitions,
        burstEveryMs: 20,
        burstMax: 40,
        lingerMs: random.below(2) * random.below(20),
        valueBytesMax: 1 + random.below(400),
      },
    });
    await stopped;
    await producer.stop();
  },
  async follower() {
    const witness = new ReaderWitness(diary, name);
    const follower = new SimFollower(runtime, { bootstrap, ledger: witness });
    const ends = await new Promise<readonly number[]>((resolve) =>
      process.once("message", (message) => resolve(message as readonly number[])),
    );
    while (!ends.every((end, partition) => witness.nextOffset(partition) >= end)) {
      if (follower.error !== undefined) {
        throw follower.error;
      }
      await sleep(50);
    }
    await follower.stop();
  },
  async member() {
    const witness = new ReaderWitness(diary, name);
    const consumer = new Consumer({
      runtime,
      bootstrap,
      group: "billing",
      topics: [topic],
      from: "earliest",
      sessionTimeoutMs: 6_000,
      onAssigned: (assigned) => {
        for (const { partition } of assigned) {
          witness.moved(partition);
        }
      },
    });
    void stopped.then(() => consumer.close());
    const telling = setInterval(() => {
      runtime.logger.info({ partitions: consumer.health().partitions }, "health");
    }, HEALTH_EVERY_MS);
    await consumer.run(
      (record, { attempt }) => {
        if (attempt === 1 && random.chance(FAILING_SHARE)) {
          throw new Error("not this time");
        }
        noteRecord(witness, record.partition, record.offset, record.text() ?? "");
      },
      { retry: { attempts: 100, backoffMs: 20 } },
    );
    clearInterval(telling);
  },
};

await roles[options.role]();
process.disconnect?.();
