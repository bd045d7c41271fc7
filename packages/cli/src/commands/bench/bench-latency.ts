// `millrace bench latency`: from the moment a record should be sent to the moment a consumer has
// it, at a steady rate, beside what a bare `fdatasync` costs in the same minutes.

import { ClusterClient } from "@millrace/client-core";
import { Producer } from "@millrace/client-producer";
import { usageError } from "../../cli-error.js";
import { clientAccess } from "../../client-access.js";
import type { Definition } from "../../command.js";
import type { CommandContext } from "../../context.js";
import { parseMilliseconds, parsePositiveCount, parseSeconds } from "../../parse.js";
import { formatCount } from "../../terminal/numbers.js";
import { Progress } from "../../terminal/progress.js";
import { addBenchOptions, type BenchOptions, CpuMeter, printResult } from "./bench-options.js";
import { type BenchResult, rates } from "./bench-result.js";
import { type Stage, withStage } from "./bench-topic.js";
import { DiskBaseline } from "./disk-baseline.js";
import { EndToEnd } from "./end-to-end.js";
import { IntervalReport } from "./interval-report.js";
import { LatencyRecorder } from "./latency-recorder.js";
import { PacedLoad } from "./paced-load.js";
import { NUMBER_BYTES } from "./payloads.js";

interface LatencyBenchOptions extends BenchOptions {
  readonly rate: number;
  readonly seconds: number;
  readonly linger: number;
  readonly sliceMs: number;
}

type LatencyStage = Stage<LatencyBenchOptions>;

/** Load and bare syncs take turns in this many parts. */
const LOAD_PARTS = 5;
const WARMUP_SECONDS = 1;
/** About what the broker writes at once at these rates: a batch of some records. */
const SYNC_BYTES = 4096;

interface Measured {
  readonly result: BenchResult;
  readonly endToEnd: LatencyRecorder;
}

interface Instruments {
  readonly load: PacedLoad;
  readonly endToEnd: EndToEnd;
  readonly syncs: LatencyRecorder;
}

/** @returns records sent, and the CPU seconds of the load's parts */
async function runParts(
  stage: LatencyStage,
  { load, endToEnd, syncs }: Instruments,
): Promise<Pick<BenchResult, "cpuSeconds" | "records">> {
  const { context, options, target } = stage;
  const total = Math.round(options.rate * options.seconds);
  const progress = new Progress({
    terminal: context.terminal,
    label: "measuring",
    total,
    format: formatCount,
    isHidden: options.interval !== undefined,
  });
  const report = new IntervalReport({
    context,
    intervalMs: options.interval,
    json: options.json,
    records: () => endToEnd.received,
    recordBytes: options.size,
    latencyName: "endToEndMs",
  });
  endToEnd.recorder.also = options.interval === undefined ? undefined : report.latencies;
  const baseline = target.directory === undefined ? undefined : DiskBaseline.open(target.directory);
  let records = 0;
  const cpu = new CpuMeter(target);
  const already = endToEnd.received;
  const drawing = setInterval(() => progress.update(endToEnd.received - already), 100);
  try {
    for (let part = 0; part < LOAD_PARTS; part += 1) {
      await baseline?.syncSlice(options.sliceMs, SYNC_BYTES, syncs);
      await cpu.during(async () => {
        records += await report.during(() => load.run(options.seconds / LOAD_PARTS));
        await endToEnd.caughtUp(already + records);
      });
    }
    await baseline?.syncSlice(options.sliceMs, SYNC_BYTES, syncs);
    return { records, cpuSeconds: cpu.seconds };
  } finally {
    clearInterval(drawing);
    progress.stop();
    baseline?.close();
  }
}

async function measure(stage: LatencyStage): Promise<Measured> {
  const { context, options, target, topic } = stage;
  const { auth, runtime } = clientAccess(context);
  const sendTimes: number[] = [];
  const client = new ClusterClient({
    auth,
    runtime,
    bootstrap: target.bootstrap,
    clientId: "millrace-bench",
  });
  const producer = new Producer({ client, lingerMs: options.linger });
  const acknowledgements = new LatencyRecorder();
  const endToEnd = await EndToEnd.start({
    auth,
    runtime,
    bootstrap: target.bootstrap,
    topic,
    sendTimes,
    consumers: 1,
  });
  try {
    const load = new PacedLoad({
      producer,
      topic: topic.name,
      recordBytes: options.size,
      recordsPerSecond: options.rate,
      signal: context.signal,
      acknowledgements,
      sendTimes,
    });
    await endToEnd.caughtUp(await load.run(WARMUP_SECONDS));
    acknowledgements.reset();
    endToEnd.recorder.reset();
    const syncs = new LatencyRecorder();
    const figures = await runParts(stage, { load, endToEnd, syncs });
    const result: BenchResult = {
      bench: "latency",
      records: figures.records,
      recordBytes: options.size,
      ...rates({ records: figures.records, recordBytes: options.size, seconds: options.seconds }),
      ackMs: acknowledgements.summary(),
      endToEndMs: endToEnd.recorder.summary(),
      diskRatio: null,
      disk: null,
      fdatasyncMs: syncs.summary(),
      fdatasyncBytes: SYNC_BYTES,
      cpuSeconds: figures.cpuSeconds,
      settings: {
        rate: options.rate,
        acks: "all",
        partitions: topic.partitionCount,
        lingerMs: options.linger,
        warmupSeconds: WARMUP_SECONDS,
        latencyFrom: "intended send time",
      },
    };
    return { result, endToEnd: endToEnd.recorder };
  } finally {
    await producer.close();
    await client.close();
    await endToEnd.close();
  }
}

async function benchLatency(context: CommandContext, options: LatencyBenchOptions): Promise<void> {
  if (options.size < NUMBER_BYTES) {
    throw usageError(`Records need ${NUMBER_BYTES} bytes or more to carry their number.`);
  }
  const { result, endToEnd } = await withStage(context, options, measure);
  printResult(context, options, result, {
    samples: [],
    buckets: endToEnd.buckets(),
    bucketsOf: "Produced to consumed within",
  });
}

export const benchLatencyCommand: Definition = (command) =>
  command
    .option("-r, --rate <n>", "records per second", parsePositiveCount, 10_000)
    .option("--seconds <n>", "how long", parseSeconds, 10)
    .option("--linger <ms>", "the linger time of a batch", parseMilliseconds, 0)
    .option("--slice-ms <ms>", "length of a slice of bare fdatasyncs", parseMilliseconds, 1_000)
    .with(addBenchOptions)
    .examples([
      "millrace bench latency --rate 10000",
      "millrace bench latency --rate 1000 --seconds 30 --interval 1s --json",
    ])
    .runs(benchLatency);
