// The metrics that a node counts since its start. The parts that know a figure raise it where the
// thing happens; `GET /metrics` and the history of statistics read them.

import { type ApiName, apis, type WireErrorName } from "@millrace/protocol";
import type { EndedRound } from "@millrace/storage";
import { DurationHistogram } from "./duration-histogram.js";

export type RefusalCause = "origin" | "limit" | "starting" | "protocol";

/** The platform's metrics of this process. */
export interface ProcessFigures {
  /** @internal When the TLS certificate in use expires; absent without TLS. */
  readonly certificateEndsAtMs?: number | undefined;
  /** `20.19.0`; empty: not Node. */
  readonly nodeVersion: string;
  readonly startedAtMs: number;
  readonly cpuSeconds: number;
  readonly residentBytes: number;
  readonly heapUsedBytes: number;
  /** Since the reading before. */
  readonly loopDelayP99Ms: number;
  /** Share of the time since the reading before in which the event loop was busy, 0 to 1. */
  readonly loopUtilization: number;
  /** How often the loop was held up for longer than half a second. */
  readonly loopStalls: number;
  readonly gcCount: number;
  readonly gcSeconds: number;
  /** Files and sockets; -1: not known. */
  readonly openFiles: number;
  /** The free space of the data disk; -1 while unknown. */
  readonly diskFreeBytes: number;
  readonly diskCapacityBytes: number;
  /** The part of the capacity that is unused, yet kept from the broker. Default 0. */
  readonly diskReservedBytes?: number;
}

/** For platforms that say nothing: the simulation. */
export const unknownProcess: ProcessFigures = {
  nodeVersion: "",
  startedAtMs: 0,
  cpuSeconds: 0,
  residentBytes: 0,
  heapUsedBytes: 0,
  loopDelayP99Ms: 0,
  loopUtilization: 0,
  loopStalls: 0,
  gcCount: 0,
  gcSeconds: 0,
  openFiles: -1,
  diskFreeBytes: -1,
  diskCapacityBytes: -1,
};

/** Counts of one node since its start. */
export class BrokerMetrics {
  readonly requests = Object.fromEntries(Object.keys(apis).map((api) => [api, 0])) as Record<
    ApiName,
    number
  >;
  /** By API and error code. Those that operators wait for are there from the start. */
  readonly errors = new Map<`${ApiName} ${WireErrorName}`, number>([
    ["produce STORAGE_FULL", 0],
    ["produce KAFKA_STORAGE_ERROR", 0],
    ["produce NOT_ENOUGH_REPLICAS", 0],
    ["produce BROKER_OVERLOADED", 0],
  ]);
  errorCount = 0;
  /** A fetch counts without its wait for data. */
  readonly durations = {
    produce: new DurationHistogram(),
    fetch: new DurationHistogram(),
    other: new DurationHistogram(),
  };
  /** The bytes of records read for fetches, from memory and from files. */
  readonly readBytes = { tail: 0, disk: 0 };
  receivedBytes = 0;
  sentBytes = 0;
  openedConnections = 0;
  failedLogins = 0;
  readonly refusedConnections: Record<RefusalCause, number> = {
    origin: 0,
    limit: 0,
    starting: 0,
    protocol: 0,
  };
  /** Rounds that wrote and synced a log: in its own file, or with others in the commit journal. */
  readonly commits = { file: new DurationHistogram(), journal: new DurationHistogram() };
  /** Logs that waited for their turn when the last round ended. */
  commitsWaiting = 0;
  /** The newest reading. */
  platform: ProcessFigures = unknownProcess;

  committed({ durationMs, waiting, way }: EndedRound): void {
    this.commits[way].record(durationMs);
    this.commitsWaiting = waiting;
  }

  answered(api: ApiName, durationMs: number): void {
    this.requests[api] += 1;
    const kind = api === "produce" || api === "fetch" ? api : "other";
    this.durations[kind].record(durationMs);
  }

  /** A request, or one of its partitions, was refused. */
  refused(api: ApiName, error: WireErrorName): void {
    const key = `${api} ${error}` as const;
    this.errors.set(key, (this.errors.get(key) ?? 0) + 1);
    this.errorCount += 1;
  }
}
