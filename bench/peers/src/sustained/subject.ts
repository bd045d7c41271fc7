// A contender that runs: its servers, its load, and the measurement of a stretch.

import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { cpuSeconds, deviceWrittenBytes, peakBytes } from "@millrace/tests/proc";
import { kafkaClassPath } from "../fetch.js";
import { preparePages } from "../pages.js";
import { createPayloads } from "../payload.js";
import { builtDirectory, checkout } from "../places.js";
import { clientJvm } from "../run-process.js";
import { startFloor } from "../servers/floor.js";
import type { RunningServer } from "../servers/server.js";
import { startServer } from "../servers/start.js";
import type { Contender } from "./contenders.js";
import type { LoadTask, Side, Stretch } from "./load.js";
import { type LoadProcess, startLoad } from "./load-process.js";
import type { Options } from "./options.js";
import { isWarm, WINDOW_SECONDS } from "./warm-up.js";

const shape = { topic: "orders", recordBytes: 1024, keys: 100_000, window: 20_000 };
/** A JVM's rate can rest on a plateau while its compiler is busy. */
const LEAST_WARM_UP_SECONDS = { java: 60, other: 30 };
/** Small batches take other paths than a saturated warm-up, and those need compiling too. */
const PACED_WARM_UP_SECONDS = { first: 15, short: 5, later: 1 };
const PACED_WARM_UP_RATE = 5_000;
/** A server that was idle during the others' turns needs a few seconds to reach its full rate again. */
const SATURATED_LEAD_IN_SECONDS = 4;
/**
 * A load rests only because the others take their turns. V8 would shrink its heap then, and run six
 * times as many full collections for up to ten seconds afterwards. Java's client has a minimum heap.
 */
const SUSTAINED_NODE_FLAGS = ["--no-memory-reducer"];
const SHORT_WARM_UP_SECONDS = { java: 60, other: 10 };

/** Retention frees what a replica has beyond this. With `--apart`, it also keeps a stretch's whole backlog. */
const KEPT_BYTES = 2 * 1024 ** 3;
const BYTES_PER_SECOND_MAX = 1024 ** 3;
const PARTITION_BYTES_MIN = 4 * 1024 ** 2;

interface Parts {
  readonly contender: Contender;
  readonly options: Options;
  readonly directory: string;
  readonly server: RunningServer;
  readonly load: LoadProcess;
}

export class Subject {
  readonly parts: Parts;
  #wasPaced = false;

  private constructor(parts: Parts) {
    this.parts = parts;
  }

  static async start(contender: Contender, brokers: number, options: Options): Promise<Subject> {
    const { durability, root = checkout, server: kind } = contender;
    const directory = mkdtempSync(join(options.dataDirectory, "millrace-sustained-"));
    const logFile = join(directory, "server.log");
    process.once("exit", () => rmSync(directory, { recursive: true, force: true, maxRetries: 3 }));
    const flags = ["--set", "log.retention.check.interval.ms=2000"];
    const request = { durability, brokers, directory, flags, logFile, root };
    const keptBytes = Math.max(
      KEPT_BYTES,
      options.apart ? options.seconds * BYTES_PER_SECOND_MAX : 0,
    );
    const partitionBytes = Math.max(PARTITION_BYTES_MIN, Math.ceil(keptBytes / options.partitions));
    const server = await (kind === "floor"
      ? startFloor(request)
      : startServer({ kind, ...request }));
    const isJava = contender.load === "java";
    const payloadFile = join(directory, "payloads");
    const payloads = createPayloads(options.lz4 ? "json" : "random", shape.recordBytes);
    writeFileSync(payloadFile, Buffer.concat(payloads));
    const load = startLoad(
      isJava
        ? ["java", ...clientJvm, "-cp", kafkaClassPath(), "Load"]
        : [
            process.execPath,
            ...SUSTAINED_NODE_FLAGS,
            join(builtDirectory, "sustained", `${contender.load}.js`),
          ],
      {
        ...shape,
        partitions: options.partitions,
        address: isJava ? server.address.replace("ws://", "") : server.address,
        payloadFile,
        compression: options.lz4 ? "lz4" : "none",
        replicas: brokers,
        root,
        keptBytes,
        topicConfig: {
          ...server.topicConfig,
          "retention.bytes": String(partitionBytes),
          "segment.bytes": String(Math.ceil(partitionBytes / 2)),
        },
      } satisfies LoadTask,
    );
    return new Subject({ contender, options, directory, server, load });
  }

  get name(): string {
    return this.parts.contender.name;
  }

  /** Runs at the highest of the measured rates until the server is warm. Returns its curve. */
  async warmUp(): Promise<number[]> {
    const { contender, load, options } = this.parts;
    const kind = contender.load === "java" ? "java" : "other";
    const isEnough = (curve: readonly number[]): boolean =>
      options.short
        ? curve.length * WINDOW_SECONDS >= SHORT_WARM_UP_SECONDS[kind]
        : isWarm(curve, LEAST_WARM_UP_SECONDS[kind]);
    const rate = options.rates.includes(0) ? 0 : Math.max(...options.rates);
    this.#wasPaced = rate > 0;
    const rates: number[] = [];
    do {
      const window = { rate, seconds: options.quick ? 1 : WINDOW_SECONDS };
      const { records, seconds } = await load.run(window);
      rates.push(Math.round(records / seconds));
    } while (!options.quick && !isEnough(rates));
    return rates;
  }

  /** Runs paced load that is not measured. It is long only the first time. */
  async warmUpPaced(rate = PACED_WARM_UP_RATE): Promise<void> {
    const { contender, load, options } = this.parts;
    const first = options.short && contender.load !== "java" ? "short" : "first";
    const kind = this.#wasPaced || options.quick ? "later" : first;
    spawnSync("sync");
    await load.run({ rate, seconds: PACED_WARM_UP_SECONDS[kind] });
    this.#wasPaced = true;
  }

  /** Returns the p99 of one paced stretch, in milliseconds. */
  async p99(stretch: Stretch): Promise<number> {
    this.#preparePages(stretch);
    return (await this.parts.load.run(stretch)).p99 ?? Number.POSITIVE_INFINITY;
  }

  /** Returns the figures of one stretch, by their names. A rate of 0 saturates. */
  async measure(rate: number): Promise<Record<string, number>> {
    const { load, options } = this.parts;
    if (rate > 0) {
      await this.warmUpPaced(rate);
    } else if (options.turns !== undefined && !options.quick) {
      await load.run({ rate, seconds: SATURATED_LEAD_IN_SECONDS });
    }
    return await this.#figuresOf({ rate, seconds: options.seconds });
  }

  /** Call it right after a saturated stretch, first for the producer. */
  measureAlone(alone: Side): Promise<Record<string, number>> {
    return this.#figuresOf({ rate: 0, seconds: this.parts.options.seconds, alone });
  }

  #preparePages({ rate, seconds }: Stretch): void {
    const { directory, server } = this.parts;
    // Small rounds are written twice.
    const pacedBytes = 2 * rate * shape.recordBytes * server.pids.length;
    preparePages(directory, seconds * (pacedBytes || BYTES_PER_SECOND_MAX));
  }

  async #figuresOf(stretch: Stretch): Promise<Record<string, number>> {
    const { load, options, server } = this.parts;
    const { pids } = server;
    // Bytes count for the stretch that wrote them, whenever they reach the disk.
    this.#preparePages(stretch);
    const before = {
      cpu: cpuSeconds(pids),
      client: cpuSeconds([load.pid]),
      disk: deviceWrittenBytes(options.dataDirectory),
    };
    const { p50, p99, records, seconds } = await load.run(stretch);
    const cpu = { brokers: cpuSeconds(pids), client: cpuSeconds([load.pid]) };
    spawnSync("sync");
    const diskBytes = deviceWrittenBytes(options.dataDirectory) - before.disk;
    const replicatedBytes = records * shape.recordBytes * pids.length;
    return {
      "records/s": Math.round(records / seconds),
      ...(p50 !== undefined && p99 !== undefined && { "p50 ms": p50, "p99 ms": p99 }),
      "brokers' CPU µs/record": ((cpu.brokers - before.cpu) * 1e6) / records,
      "client's CPU µs/record": ((cpu.client - before.client) * 1e6) / records,
      ...(Number.isFinite(diskBytes) && { "disk bytes/byte": diskBytes / replicatedBytes }),
      "peak MB": Math.round(Math.max(...pids.map((pid) => peakBytes([pid]))) / 1e6),
      "client's peak MB": Math.round(peakBytes([load.pid]) / 1e6),
    };
  }

  async stop(): Promise<void> {
    const { directory, load, server } = this.parts;
    await load.stop();
    await server.stop();
    rmSync(directory, { recursive: true, force: true, maxRetries: 3 });
    spawnSync("sync");
  }
}
