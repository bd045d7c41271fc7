// Counts what the processes and the cluster keep, and compares two such counts.

import { readdirSync } from "node:fs";
import { join } from "node:path";
import type { BrokerProcess } from "../../support/process/broker-process.js";
import type { Inspector } from "../../support/process/inspector.js";
import { bytesIn, getText, METADATA_LOG } from "./figures.js";
import { addTo, countObjects, KEPT_BY, writeSnapshots } from "./heap-snapshot.js";

/** The count of each kind of thing, by the process or place that keeps it. */
export type Census = ReadonlyMap<string, ReadonlyMap<string, number>>;

export interface CensusOptions {
  readonly brokers: readonly { readonly process: BrokerProcess; readonly inspector: Inspector }[];
  /** The directory with the brokers' data directories. */
  readonly directory: string;
  readonly store: string;
  /** A directory for heap snapshots. */
  readonly scratch: string;
}

/** Each may grow by a tenth, or by this much. The first five are the totals of a report. */
const allowances: Readonly<Record<string, number>> = {
  objects: 2_000,
  timers: 20,
  "open files": 20,
  "metric series": 20,
  "stored kB": 2_000,
};
/** The same for the objects of one class, or the closures of one name. */
const CLASS_ALLOWANCE = 300;
/** A broker keeps 512 sealed segments open, and needs a few hundred other files. */
const OPEN_FILES_MAX = 1_000;

const openFilesOf = (pid: number): number => readdirSync(`/proc/${pid}/fd`).length;

export async function takeCensus(options: CensusOptions): Promise<Census> {
  const { brokers, directory, scratch, store } = options;
  const census = new Map<string, Map<string, number>>();
  const metrics = await Promise.all(
    brokers.map(({ process }) =>
      getText(process.url.replace("wss:", "ws:"), "/metrics?detail=partitions"),
    ),
  );
  const openFiles = brokers.map(({ process }) => openFilesOf(process.pid));
  const ownOpenFiles = openFilesOf(process.pid);
  const paths = await writeSnapshots(
    brokers.map(({ inspector }) => inspector),
    join(scratch, "census"),
  );
  // Leaders move, and their objects with them, so only the brokers' sum is steady.
  const ofBrokers = new Map<string, number>();
  for (const [name, count] of paths.brokers.flatMap((path) => [...countObjects(path)])) {
    addTo(ofBrokers, name, count);
  }
  ofBrokers.set("open files", Math.max(...openFiles));
  ofBrokers.set("metric series", metrics.join("").match(/^[^#\n]/gm)?.length ?? 0);
  // The metadata log grows until it fills a segment of 32 MiB.
  ofBrokers.set("stored kB", Math.round(bytesIn(directory, METADATA_LOG) / 1_000));
  census.set("brokers", ofBrokers);
  census.set("clients", countObjects(paths.clients).set("open files", ownOpenFiles));
  census.set("object store", new Map([["stored kB", Math.round(bytesIn(store) / 1_000)]]));
  return census;
}

export interface Comparison {
  readonly of: string;
  readonly what: string;
  readonly quarter: number;
  readonly year: number;
  /** A count by retainer is only a hint, because the shortest path to an object can change. */
  readonly verdict: "ok" | "a hint" | "GROWS" | "TOO HIGH";
}

/** Returns the totals, and each other count that has grown too much. */
export function compare(early: Census, late: Census): Comparison[] {
  return [...late].flatMap(([of, counts]) =>
    [...counts].flatMap(([what, year]): Comparison[] => {
      const quarter = early.get(of)?.get(what) ?? 0;
      const hasGrown = year - quarter > Math.max(quarter / 10, allowances[what] ?? CLASS_ALLOWANCE);
      const isTooHigh = what === "open files" && year > OPEN_FILES_MAX;
      const growth = what.startsWith(KEPT_BY) ? "a hint" : "GROWS";
      const verdict = hasGrown ? growth : isTooHigh ? "TOO HIGH" : "ok";
      return verdict !== "ok" || what in allowances ? [{ of, what, quarter, year, verdict }] : [];
    }),
  );
}
