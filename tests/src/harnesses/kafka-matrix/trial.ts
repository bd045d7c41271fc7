// One client against one broker: it logs in, produces with each codec, and consumes in a group across
// transactions and a restart of the broker.

import { spawn } from "node:child_process";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import { batchHeaders } from "@millrace/protocol";
import { silentLogger } from "@millrace/runtime";
import { startServer } from "@millrace/server";
import kafkajs, { type Kafka } from "kafkajs";
import { Millrace } from "millrace";
import { scratchFolder } from "../../support/command/scratch.js";
import { until } from "../../support/process/until.js";
import type { Client } from "./clients.js";
import { type Command, run } from "./install.js";

export const allCodecs: readonly string[] = ["none", "gzip", "snappy", "lz4", "zstd"];
const topic = "matrix";
const RECORDS_PER_CODEC = 20;
const CLIENT_TIMEOUT_MS = 120_000;
/** Clients on a JVM start slowly, and some conditions start a tool. */
export const pollOptions = { timeoutMs: CLIENT_TIMEOUT_MS, pollMs: 100 };
/** A client that reads records again does so within this time. */
const SETTLE_MS = 2_000;

/** The consuming program, and the values that it has printed. */
class ConsumerProcess {
  readonly values: string[] = [];
  errorOutput = "";
  readonly #child: ReturnType<typeof spawn>;

  constructor([program, ...parameters]: Command, env: NodeJS.ProcessEnv) {
    const child = spawn(program, parameters, { env });
    this.#child = child;
    child.stderr.on("data", (bytes: Buffer) => {
      this.errorOutput = (this.errorOutput + bytes.toString()).slice(-2_000);
    });
    // The pattern leaves out the markers that some clients hand to the application.
    createInterface(child.stdout).on("line", (line) => {
      this.values.push(...(/^RECORD (\w+-\d+)/.exec(line)?.slice(1) ?? []));
    });
  }

  /**
   * Waits for these values, and then expects that each came once and nothing else came. A value in
   * `mayRepeat` may have come twice.
   */
  async expect(values: readonly string[], mayRepeat: readonly string[]): Promise<void> {
    await until(
      `the client has ${values.length} records`,
      () => {
        if (this.#child.exitCode !== null) {
          throw new Error("the consumer ended");
        }
        return values.every((value) => this.values.includes(value));
      },
      pollOptions,
    );
    await sleep(SETTLE_MS);
    const extra = [...this.values];
    for (const value of [...values, ...mayRepeat]) {
      if (extra.includes(value)) {
        extra.splice(extra.indexOf(value), 1);
      }
    }
    if (extra.length > 0) {
      throw new Error(`the client got repeated or aborted records: ${extra.slice(0, 5).join(" ")}`);
    }
  }

  kill(): void {
    this.#child.kill("SIGKILL");
  }
}

function checkStoredCodecs(dataDirectory: string, codecs: readonly string[]): void {
  const folder = join(dataDirectory, `${topic}-0`);
  const stored = readdirSync(folder)
    .filter((name) => name.endsWith(".log"))
    .flatMap((name) => [...batchHeaders(readFileSync(join(folder, name)))])
    .map(({ header }): string => header.codec);
  const missing = codecs.filter((codec) => !stored.includes(codec));
  if (missing.length > 0) {
    throw new Error(`no batch was stored with ${missing.join(", ")}`);
  }
}

/** Commits, aborts and commits, so that the log ends in a marker. Returns what the client must see. */
async function transact(writer: Kafka, client: Client, round: number): Promise<string[]> {
  const [first, aborted, last] = [`first-${round}`, `aborted-${round}`, `last-${round}`];
  const producer = writer.producer({ transactionalId: topic });
  await producer.connect();
  for (const value of [first, aborted, last]) {
    const transaction = await producer.transaction();
    await transaction.send({ topic, messages: [{ value }] });
    await (value === aborted ? transaction.abort() : transaction.commit());
  }
  await producer.disconnect();
  return client.readsUncommitted === true ? [first, aborted, last] : [first, last];
}

/** The log ends in one marker, which not every client commits. */
async function hasCommittedAll(sdk: Millrace): Promise<boolean> {
  const [committed] = await sdk.admin().listGroupOffsets(topic);
  const [end] = await sdk.admin().listOffsets(topic, "latest");
  return (committed?.offset ?? 0) >= (end?.offset ?? 0) - 1;
}

/** @throws Error with the first thing that the client did not do */
export async function runTrial(client: Client): Promise<void> {
  const command = await client.install();
  const dataDirectory = scratchFolder("kafka-clients");
  const config = { "group.initial.rebalance.delay.ms": "0" };
  const options = { dataDirectory, config, secure: true, host: "127.0.0.1", logger: silentLogger };
  let broker = await startServer({ ...options, port: 0 });
  const { username = "", password = "" } = broker.firstUser ?? {};
  const bootstrap = `ws://127.0.0.1:${broker.port}`;
  const sdk = new Millrace({ bootstrap, auth: { username, password }, logger: silentLogger });
  const env = {
    ...process.env,
    BOOTSTRAP: `127.0.0.1:${broker.port}`,
    TOPIC: topic,
    KAFKA_USER: username,
    KAFKA_PASSWORD: password,
    ...(client.needsPlain === true && { KAFKA_CA: join(dataDirectory, "tls", "authority.pem") }),
  };
  // The SDK sends nothing of a transaction that it aborts, so kafkajs writes them.
  const writer = new kafkajs.Kafka({
    brokers: [env.BOOTSTRAP],
    sasl: { mechanism: "scram-sha-256", username, password },
    logLevel: kafkajs.logLevel.NOTHING,
  });
  let consumer: ConsumerProcess | undefined;
  try {
    const { codecs = allCodecs } = client;
    await sdk.admin().createTopic(topic);
    await run(command, { env: { ...env, CODECS: codecs.join(",") } });
    const expected = codecs.flatMap((codec) =>
      Array.from({ length: RECORDS_PER_CODEC }, (_, index) => `${codec}-${index}`),
    );
    consumer = new ConsumerProcess(command, env);
    for (const round of [1, 2]) {
      if (round === 2) {
        await broker.stop();
        broker = await startServer({ ...options, port: broker.port });
      }
      const added = await transact(writer, client, round);
      expected.push(...added);
      // A client can fetch a record before it notices that the restart broke its group's connection.
      // Its commit then fails, and it reads that record again after it has rejoined.
      await consumer.expect(expected, round === 2 ? added : []);
      await until("the group has committed every record", () => hasCommittedAll(sdk), pollOptions);
    }
    checkStoredCodecs(dataDirectory, codecs);
  } catch (error) {
    throw new Error(`${(error as Error).message}\n${consumer?.errorOutput ?? ""}`.trim());
  } finally {
    consumer?.kill();
    await sdk.close({ timeoutMs: 0 });
    await broker.stop();
  }
}
