// npm run bench:peers -- --sustained [--help]
//
// The shape of a service: keyed records of 1 KiB over 48 partitions, acks=all, with a producer and a group member at once.
// Each server is warmed up until its rate stops rising, and then runs saturated, and paced at two rates.
// `--rate-at 10` also finds the highest rate at which the p99 stays under 10 ms.

import { diskMegabytesPerSecond, exitBeforeFullDisk } from "./disk.js";
import { fetchKafka, fetchNats } from "./fetch.js";
import { optionsOrExit, say } from "./flags.js";
import { Medians } from "./medians.js";
import { PAGES_NOTE } from "./pages.js";
import type { Contender } from "./sustained/contenders.js";
import { parseOptions, usage } from "./sustained/options.js";
import { ratesAtLimit } from "./sustained/rate-at-limit.js";
import { Subject } from "./sustained/subject.js";

const BARE_DISK_SECONDS = 3;

const options = optionsOrExit(parseOptions, usage);
const medians = new Medians();
// Each server and each load listens for the exit, and turns keep many of them running.
process.setMaxListeners(0);
exitBeforeFullDisk(options.dataDirectory);

function record(title: string, figures: Readonly<Record<string, number>>): void {
  say(`  ${title}: ${JSON.stringify(figures)}`);
  medians.add(title, figures);
}

/** Measures one stretch of each subject. Also records the first one's figures as ratios to each other's. */
async function takeTurns(
  subjects: readonly Subject[],
  brokers: number,
  rate: number,
  turn: number,
): Promise<void> {
  const load = `×${brokers}, ${rate === 0 ? "saturated" : `${rate}/s`}`;
  const sides = rate === 0 && options.apart ? (["producer", "consumer"] as const) : [];
  const byLoad = new Map<string, Measured>();
  const note = (title: string, subject: Subject, figures: Record<string, number>): void => {
    record(`${subject.name} ${title}`, figures);
    byLoad.set(title, (byLoad.get(title) ?? new Map()).set(subject, figures));
  };
  // The order alternates, because a stretch can pay for the writes of the one before.
  for (const subject of turn % 2 === 0 ? subjects : subjects.toReversed()) {
    note(load, subject, await subject.measure(rate));
    for (const side of sides) {
      note(`×${brokers}, ${side} alone`, subject, await subject.measureAlone(side));
    }
  }
  for (const [title, measured] of byLoad) {
    addRatios(subjects, measured, title, rate);
  }
}

type Measured = Map<Subject | undefined, Record<string, number>>;

function addRatios(
  subjects: readonly Subject[],
  measured: Measured,
  load: string,
  rate: number,
): void {
  const compared =
    rate === 0
      ? ["records/s", "brokers' CPU µs/record", "client's CPU µs/record"]
      : ["p50 ms", "p99 ms", "brokers' CPU µs/record"];
  const [first, ...others] = subjects;
  for (const other of others) {
    const ratioOf = (name: string): number =>
      (measured.get(first)?.[name] ?? 0) / (measured.get(other)?.[name] ?? 0);
    const ratios = Object.fromEntries(compared.map((name) => [name, ratioOf(name)]));
    medians.add(`${first?.name} ÷ ${other.name} ${load}`, ratios);
  }
}

async function searchRates(
  subjects: readonly Subject[],
  brokers: number,
  limitMs: number,
): Promise<void> {
  for (const subject of subjects) {
    await subject.warmUpPaced();
  }
  const rates = await ratesAtLimit(subjects, {
    limitMs,
    onTurn: ({ name }, rate, p99) =>
      record(`${name} ×${brokers}, step ${rate}/s`, { "p99 ms": p99 }),
  });
  for (const [{ name }, rate] of rates) {
    record(`${name} ×${brokers}, rate at ${limitMs} ms`, { "records/s": rate });
  }
}

/** Runs the contenders side by side; only one of them has load at any time. */
async function measure(contenders: readonly Contender[], brokers: number): Promise<void> {
  const subjects: Subject[] = [];
  try {
    for (const contender of contenders) {
      say(`${contender.name} ×${brokers}`);
      const subject = await Subject.start(contender, brokers, options);
      subjects.push(subject);
      say(`  warm-up, records/s in each window: ${(await subject.warmUp()).join(" ")}`);
    }
    if (options.rateAtMs !== undefined) {
      await searchRates(subjects, brokers, options.rateAtMs);
    }
    for (const rate of options.rates) {
      for (let turn = 0; turn < (options.turns ?? 1); turn++) {
        await takeTurns(subjects, brokers, rate, turn);
      }
    }
  } finally {
    for (const subject of subjects) {
      await subject.stop();
    }
  }
}

if (options.contenders.some(({ load }) => load === "java")) {
  fetchKafka(say);
}
if (options.contenders.some(({ load }) => load === "nats")) {
  fetchNats(say);
}
say(PAGES_NOTE);
const groups =
  options.turns === undefined ? options.contenders.map((one) => [one]) : [options.contenders];
for (let round = 1; round <= options.rounds; round++) {
  for (const brokers of options.brokers) {
    for (const group of groups) {
      const bare = { "MB/s": diskMegabytesPerSecond(options.dataDirectory, BARE_DISK_SECONDS) };
      say(`round ${round}: the bare disk, with a sync for each MiB: ${JSON.stringify(bare)}`);
      medians.add("bare disk", bare);
      await measure(group, brokers).catch((error: unknown) => {
        say(`  it failed: ${error instanceof Error ? error.message : String(error)}`);
        process.exitCode = 1;
      });
    }
  }
}
medians.print(options);
