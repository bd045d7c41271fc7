// `millrace bench produce`: how many records a second a broker takes, and how near that is to what
// its disk can do.

import type { Command } from "commander";
import { clientAccess } from "../../client-access.js";
import type { Definition } from "../../command.js";
import type { CommandContext } from "../../context.js";
import { parseCount, parseMilliseconds, parsePositiveCount } from "../../parse.js";
import { formatCount } from "../../terminal/numbers.js";
import { Progress } from "../../terminal/progress.js";
import { addBenchOptions, type BenchOptions, CpuMeter, printResult } from "./bench-options.js";
import { type BenchResult, type DiskPart, diskResult, rates } from "./bench-result.js";
import { type Stage, withStage } from "./bench-topic.js";
import { DiskBaseline } from "./disk-baseline.js";
import { EndToEnd } from "./end-to-end.js";
import { IntervalReport } from "./interval-report.js";
import { LatencyRecorder } from "./latency-recorder.js";
import { ProduceLoad } from "./load.js";
import { addProducerOptions, type ProducerBenchOptions } from "./producer-options.js";
import { RateSamples } from "./rate-samples.js";

interface ProduceBenchOptions extends BenchOptions, ProducerBenchOptions {
  readonly records: number;
  readonly rate?: number;
  readonly warmup?: number;
  readonly consumers: number;
  readonly sliceMs: number;
}

/** The load is cut into this many parts, with a disk slice before, between and after them. */
const LOAD_PARTS = 4;
/** Parts below this many records would measure little but their edges. */
const PART_RECORDS_MIN = 10_000;
const PACED_SECONDS = 10;
const WARMUP_RECORDS_MAX = 50_000;

interface Measured {
  readonly result: BenchResult;
  readonly samples: readonly number[];
  readonly acknowledgements: LatencyRecorder;
}

type ProduceStage = Stage<ProduceBenchOptions>;

interface LoadFigures {
  readonly seconds: number;
  /** Empty when the broker's disk is not known. */
  readonly diskParts: readonly DiskPart[];
  readonly cpuSeconds: BenchResult["cpuSeconds"];
}

/** @returns seconds it took */
type RunLoad = (records: number) => Promise<number>;

/** Parts of load between slices of disk. Nothing else happens while either runs. */
async function runParts(stage: ProduceStage, run: RunLoad): Promise<LoadFigures> {
  const { options, target, topic } = stage;
  const baseline = target.directory === undefined ? undefined : DiskBaseline.open(target.directory);
  const diskParts: DiskPart[] = [];
  const parts = Math.max(1, Math.min(LOAD_PARTS, Math.floor(options.records / PART_RECORDS_MIN)));
  const cpu = new CpuMeter(target);
  let totalSeconds = 0;
  try {
    let stored = await topic.storedBytes();
    let baselineBefore = await baseline?.throughputSlice(options.sliceMs);
    for (let part = 0; part < parts; part += 1) {
      const from = Math.floor((part * options.records) / parts);
      const to = Math.floor(((part + 1) * options.records) / parts);
      const seconds = await cpu.during(() => run(to - from));
      totalSeconds += seconds;
      const storedBefore = stored;
      stored = await topic.storedBytes();
      const baselineAfter = await baseline?.throughputSlice(options.sliceMs);
      if (baselineBefore !== undefined && baselineAfter !== undefined) {
        const storedBytes = stored - storedBefore;
        diskParts.push({ storedBytes, seconds, baselineBefore, baselineAfter });
      }
      baselineBefore = baselineAfter;
    }
    return { seconds: totalSeconds, cpuSeconds: cpu.seconds, diskParts };
  } finally {
    baseline?.close();
  }
}

async function measure(stage: ProduceStage): Promise<Measured> {
  const { context, options, target, topic } = stage;
  const { signal, terminal } = context;
  const acknowledgements = new LatencyRecorder();
  const samples = new RateSamples();
  const { auth, runtime } = clientAccess(context);
  const sendTimes: number[] = [];
  const endToEnd =
    options.consumers === 0
      ? undefined
      : await EndToEnd.start({
          auth,
          runtime,
          bootstrap: target.bootstrap,
          topic,
          sendTimes,
          consumers: options.consumers,
        });
  const total = options.records;
  const isHidden = options.interval !== undefined;
  const progress = new Progress({
    terminal,
    label: "producing",
    total,
    format: formatCount,
    isHidden,
  });
  let warmed = 0;
  const load = new ProduceLoad({
    ...options,
    auth,
    runtime,
    bootstrap: target.bootstrap,
    topic: topic.name,
    recordBytes: options.size,
    lingerMs: options.linger,
    windowBytes: options.window,
    signal,
    acknowledgements,
    samples,
    sendTimes: endToEnd === undefined ? undefined : sendTimes,
    onProgress: (acknowledged) => progress.update(acknowledged - warmed),
  });
  try {
    const warmup = options.warmup ?? Math.min(WARMUP_RECORDS_MAX, Math.ceil(options.records / 10));
    await load.run(warmup);
    await endToEnd?.caughtUp(load.acknowledged);
    warmed = load.acknowledged;
    acknowledgements.reset();
    endToEnd?.recorder.reset();
    samples.samples.length = 0;
    const report = new IntervalReport({
      context,
      intervalMs: options.interval,
      json: options.json,
      records: () => load.acknowledged,
      recordBytes: options.size,
      latencyName: "ackMs",
    });
    acknowledgements.also = options.interval === undefined ? undefined : report.latencies;
    const figures = await runParts(stage, (records) => report.during(() => load.run(records)));
    await endToEnd?.caughtUp(load.acknowledged);
    const result = toResult(stage, figures, {
      acknowledgements,
      endToEnd: endToEnd?.recorder,
      warmup,
    });
    return { result, samples: samples.samples, acknowledgements };
  } finally {
    progress.stop();
    await load.close();
    await endToEnd?.close();
  }
}

function toResult(
  stage: ProduceStage,
  figures: LoadFigures,
  measured: {
    readonly acknowledgements: LatencyRecorder;
    readonly endToEnd: LatencyRecorder | undefined;
    readonly warmup: number;
  },
): BenchResult {
  const { options, topic } = stage;
  const { seconds, diskParts, cpuSeconds } = figures;
  const recordBytes = options.size;
  return {
    bench: "produce",
    records: options.records,
    recordBytes,
    ...rates({ records: options.records, recordBytes, seconds }),
    ackMs: measured.acknowledgements.summary(),
    endToEndMs: measured.endToEnd?.summary() ?? null,
    ...diskResult(diskParts),
    cpuSeconds,
    settings: {
      acks: options.acks,
      producers: options.producers,
      consumers: options.consumers,
      partitions: topic.partitionCount,
      batchBytes: options.batchBytes,
      lingerMs: options.linger,
      windowBytes: options.window,
      compression: options.compression,
      ...(options.rate !== undefined && { rate: options.rate }),
      warmupRecords: measured.warmup,
    },
  };
}

async function benchProduce(
  context: CommandContext,
  given: ProduceBenchOptions,
  command: Command,
): Promise<void> {
  const options =
    given.rate !== undefined && command.getOptionValueSource("records") === "default"
      ? { ...given, records: given.rate * PACED_SECONDS }
      : given;
  const measured = await withStage(context, options, measure);
  printResult(context, options, measured.result, {
    samples: measured.samples,
    buckets: measured.acknowledgements.buckets(),
    bucketsOf: "Acknowledged after",
  });
}

export const benchProduceCommand: Definition = (command) =>
  command
    .option("-n, --records <n>", "the number of records", parsePositiveCount, 1_000_000)
    .option(
      "-r, --rate <n>",
      `at most this many records a second; without --records, for ${PACED_SECONDS} seconds`,
      parsePositiveCount,
    )
    .option(
      "--warmup <n>",
      "records sent before the clock runs (default: a tenth, at most 50,000)",
      parseCount,
    )
    .option("--consumers <n>", "consumers that read along, for end-to-end latency", parseCount, 0)
    .option("--slice-ms <ms>", "length of a disk slice", parseMilliseconds, 1_000)
    .with(addProducerOptions)
    .with(addBenchOptions)
    .examples([
      "millrace bench produce --records 1000000 --size 100",
      "millrace bench produce --rate 50000 --consumers 1",
      "millrace bench produce --size 1024 --json --data-dir /mnt/disk",
      "millrace bench produce --producers 4 --partitions 4 --interval 1s",
    ])
    .runs(benchProduce);
