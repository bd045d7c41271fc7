// npm run verify -- fuzz
//
// Sends frames that are nearly right to a broker of its own, in every state that a connection can be in, while an honest client
// goes on. Half of them go to a broker that is open to everybody, half to the same one when it serves only who logs in. Exit code 1
// when the broker dies, an honest record is lost, one frame takes more than 50 ms of the event loop, or the memory does not come back.

import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { silentLogger } from "@millrace/runtime";
import { Prng } from "@millrace/simulation";
import { Millrace } from "millrace";
import { commandOptions } from "../../support/command/options.js";
import { scratchFolder } from "../../support/command/scratch.js";
import { BrokerProcess } from "../../support/process/broker-process.js";
import { Inspector, withInspector } from "../../support/process/inspector.js";
import { createStore } from "../rig/object-store.js";
import { Attack, CPU_MS_MAX } from "./attack.js";
import { NativeCorpus } from "./corpus.js";
import { type Heap, hasGrown, measureHeap } from "./heap.js";

const about = "Sends frames that are nearly right to a broker, while an honest client goes on.";
const values = commandOptions("fuzz", about, {
  frames: { kind: "count", default: 20_000, help: "how many" },
  minutes: { kind: "amount", help: "how long it lasts, in place of --frames" },
  seed: { kind: "seed", help: "the same frames again" },
  json: { kind: "flag", help: "prints the result as JSON" },
});

/** Long runs are for the hours when the machine has better things to do. */
const START_MS = 300_000;
/** A dying broker closes its connections before its log is complete. */
const EXIT_MS = 2_000;
const PASSWORD = "correct-horse-battery-staple";
const HONEST = "honest";
const FUZZED = "fuzzed";
/** Until the topic of the attack is made again. */
const PART_FRAMES = 1_000;
const noDialing = new URL("./no-dialing.js", import.meta.url);
const snapshotPath = join(scratchFolder("fuzz-heap"), "broker.heapsnapshot");
const storeArguments = createStore(scratchFolder("fuzz-store"));

/** Yields the frame counts for a quarter of the run: each of two brokers gets two halves. */
function* partsOfQuarter(): Generator<number> {
  if (values.minutes === undefined) {
    for (let left = Math.ceil(values.frames / 4); left > 0; left -= PART_FRAMES) {
      yield Math.min(left, PART_FRAMES);
    }
    return;
  }
  const endMs = performance.now() + (values.minutes * 60_000) / 4;
  while (performance.now() < endMs) {
    yield PART_FRAMES;
  }
}

/** Sends a record every few milliseconds, and in the end reads back what was acknowledged. */
class HonestClient {
  readonly client: Millrace;
  /** Values by offset. */
  readonly #acknowledged = new Map<number, string>();
  readonly #sending: Promise<void>;
  #isRunning = true;

  constructor(client: Millrace) {
    this.client = client;
    this.#sending = this.#send();
    this.#sending.catch(() => {});
  }

  async #send(): Promise<void> {
    await using producer = this.client.producer();
    for (let number = 0; this.#isRunning; number++) {
      const value = `record ${number}`;
      this.#acknowledged.set((await producer.send({ topic: HONEST, value })).offset, value);
      await sleep(5);
    }
  }

  /** How many records were acknowledged. Throws when one is not there. */
  async verify(): Promise<number> {
    this.#isRunning = false;
    await this.#sending;
    const missing = new Map(this.#acknowledged);
    // In the order of their offsets: each was awaited before the next.
    const offsets = [...missing.keys()];
    const from = { offset: offsets.at(0) ?? 0 };
    for await (const record of this.client.consumer({ topics: HONEST, from })) {
      if (missing.get(record.offset) === record.text()) {
        missing.delete(record.offset);
      }
      if (record.offset >= (offsets.at(-1) ?? 0)) {
        break;
      }
    }
    if (missing.size > 0) {
      throw new Error(
        `${missing.size} acknowledged records are lost, the first at ${[...missing.keys()][0]}`,
      );
    }
    return this.#acknowledged.size;
  }
}

interface Outcome {
  readonly acknowledged: number;
  /** Heap after a collection, half way and at the end: what was still held in the end must not have been held for each frame. */
  readonly heaps: readonly [Heap, Heap];
  readonly tallies: Attack["tallies"];
  /** Lines of the broker's log about requests that it had no answer for, and HTTP requests that got the status 500. */
  readonly unexpected: readonly string[];
}

async function attack(isLocked: boolean, directory: string, random: Prng): Promise<Outcome> {
  const broker = await BrokerProcess.start({
    dataDirectory: directory,
    // Of a refused frame the log says a line, which would push out those that count.
    // A valid JoinGroup would hold its lane for the initial rebalance delay.
    arguments: [
      ...["--log-level", "error", "--set", "group.initial.rebalance.delay.ms=0"],
      ...storeArguments,
      ...(isLocked ? ["--require-login"] : []),
    ],
    environment: { NODE_OPTIONS: `${withInspector.NODE_OPTIONS} --import=${noDialing.href}` },
    startTimeoutMs: START_MS,
  });
  const inspector = new Inspector(broker.log);
  const client = new Millrace({
    bootstrap: broker.url,
    logger: silentLogger,
    ...(isLocked && { auth: { username: HONEST, password: PASSWORD } }),
  });
  try {
    const admin = client.admin();
    if (!isLocked) {
      await admin.users.create(HONEST, PASSWORD);
    }
    await admin.createTopic(HONEST, { ifNotExists: true });
    const attackers = new Attack(broker, random);
    const unexpected = new Set<string>();
    let sent = 0;
    let acknowledged = 0;
    const runHalf = async (): Promise<Heap> => {
      const honest = new HonestClient(client);
      for (const frames of partsOfQuarter()) {
        // Some of the frames delete it.
        const { topicId } = await admin.createTopic(FUZZED, { ifNotExists: true });
        const corpus = new NativeCorpus({ name: FUZZED, id: topicId });
        await attackers.run(corpus, frames);
        sent += frames;
        for (const line of broker.log.split("\n")) {
          if (line.includes("unexpectedly")) {
            unexpected.add(line);
          }
        }
        if (process.stderr.isTTY) {
          process.stderr.write(`\r${isLocked ? "with" : "without"} logins: ${sent} frames   `);
        }
      }
      acknowledged += await honest.verify();
      return await measureHeap(inspector, snapshotPath);
    };
    let [before, after] = [await runHalf(), await runHalf()];
    // The broker loads some libraries at their first use, such as those of the schema formats. They
    // take megabytes once. A leak would go on, so it shows in a further half that loads nothing.
    while (hasGrown(before, after) && after.moduleCount > before.moduleCount) {
      [before, after] = [after, await runHalf()];
    }
    return {
      acknowledged,
      heaps: [before, after],
      tallies: attackers.tallies,
      unexpected: [...unexpected, ...attackers.serverErrors],
    };
  } catch (error) {
    await Promise.race([broker.exited, sleep(EXIT_MS)]);
    const state = broker.isRunning ? "runs" : "has ended";
    console.error(`seed ${values.seed}: the broker ${state}\n${broker.log.slice(-4_000)}`);
    throw error;
  } finally {
    await client.close({ timeoutMs: 0 });
    await broker.kill();
  }
}

const directory = scratchFolder("fuzz");
const random = Prng.fromSeed(values.seed);
const failures: string[] = [];
const table: Record<string, string | number>[] = [];
for (const isLocked of [false, true]) {
  const broker = isLocked ? "asks for a login" : "open";
  const { acknowledged, heaps, tallies, unexpected } = await attack(
    isLocked,
    directory,
    random.fork(broker),
  );
  const mib = heaps.map(({ dataBytes }) => (dataBytes / 2 ** 20).toFixed(1));
  console.error(
    `${broker}: ${acknowledged} honest records, all there; data on the heap ${mib.join(", then ")} MiB`,
  );
  if (hasGrown(...heaps)) {
    failures.push(`the heap of the broker (${broker}) grew from ${mib.join(" to ")} MiB`);
  }
  failures.push(...unexpected);
  for (const [{ name }, { frames: count, worst, worstMs }] of tallies) {
    table.push({
      broker,
      "state of the connection": name,
      frames: count,
      "no frame took more (ms)": Math.round(worstMs),
    });
    if (worstMs > CPU_MS_MAX) {
      failures.push(`${name}: a frame took ${Math.round(worstMs)} ms of the event loop: ${worst}`);
    }
  }
}
if (values.json) {
  console.log(JSON.stringify({ seed: values.seed, failures, table }));
} else {
  console.table(table);
  console.log(
    `seed ${values.seed}: ${failures.length === 0 ? "nothing found" : `${failures.length} found`}`,
  );
}
for (const failure of failures) {
  console.error(failure.slice(0, 2_000));
}
process.exitCode = failures.length === 0 ? 0 : 1;
