// Deprecated names and call forms of this package, built on today's code.

import type { Compute, FileSystem } from "@millrace/runtime";
import {
  type DumpedBatch,
  type DumpedGap,
  type DumpOptions,
  dumpSegment as visitSegment,
} from "./inspect/dump-segment.js";
import type { InspectRuntime } from "./inspect/log-at-rest.js";
import {
  type VerifyItem,
  type VerifyOptions,
  verifyDirectory as verifyLogs,
} from "./inspect/verify-directory.js";
import type { Finding } from "./inspect/verify-log.js";
import type { LogStatus } from "./log-types.js";
import { type StorageConfig, storageConfigDefaults } from "./storage-config.js";

export { type JournaledTail, JournalOverlay, type SizedFile } from "./inspect/journal-overlay.js";
export {
  /** @deprecated Use `Finding`. */
  type SnapshotProblem,
  /** @deprecated Use `verifyDirectory`, which also checks snapshots. */
  verifySnapshots,
} from "./inspect/verify-snapshots.js";

/** @deprecated Use `LogStatus`. */
export type LogState = LogStatus;

/** Fills in the defaults. A deprecated option that differs from its default takes precedence. */
export function storageConfigOf(given: Partial<StorageConfig> = {}): StorageConfig {
  const config = { ...storageConfigDefaults, ...given };
  const bytes = config.synchronousWriteBytesMax;
  return bytes === undefined || bytes === storageConfigDefaults.synchronousWriteBytesMax
    ? config
    : { ...config, synchronousBytesMax: bytes };
}

/** @deprecated Add up the `log` items of `verifyDirectory(runtime, options)`. */
export interface VerifySummary {
  readonly logs: number;
  readonly segments: number;
  readonly batches: number;
  readonly records: number;
  readonly bytes: number;
  readonly findings: number;
}

type SummarizedItem =
  | { readonly kind: "finding"; readonly finding: Finding }
  | { readonly kind: "summary"; readonly summary: VerifySummary };

/**
 * Checks a data directory, or a partition's, without writing to it. Yields each log after its
 * findings.
 */
export function verifyDirectory(
  runtime: InspectRuntime,
  options: VerifyOptions,
): AsyncGenerator<VerifyItem, void, undefined>;
/**
 * @deprecated Use `verifyDirectory(runtime, { path })`. This form yields the findings, then one
 *   summary.
 */
export function verifyDirectory(
  fileSystem: FileSystem,
  path: string,
  options: { readonly compute: Compute },
): AsyncGenerator<SummarizedItem, void, undefined>;
export function verifyDirectory(
  ...given: [InspectRuntime, VerifyOptions] | [FileSystem, string, { readonly compute: Compute }]
): AsyncGenerator<VerifyItem | SummarizedItem, void, undefined> {
  if (given.length === 2) {
    return verifyLogs(...given);
  }
  const [fileSystem, path, { compute }] = given;
  return summarize(verifyLogs({ fileSystem, compute }, { path }));
}

async function* summarize(
  items: AsyncIterable<VerifyItem>,
): AsyncGenerator<SummarizedItem, void, undefined> {
  const summary = { logs: 0, segments: 0, batches: 0, records: 0, bytes: 0, findings: 0 };
  for await (const item of items) {
    if (item.kind === "finding") {
      summary.findings += 1;
      yield item;
    } else {
      summary.logs += 1;
      summary.segments += item.log.segments;
      summary.batches += item.log.batches;
      summary.records += item.log.records;
      summary.bytes += item.log.sizeBytes;
    }
  }
  yield { kind: "summary", summary };
}

/** @deprecated Use `DumpedGap`. */
export type DumpedRest = Omit<DumpedGap, "kind">;

/** @deprecated Use `DumpedBatch` and `DumpedGap`, which `DumpOptions.visit` receives. */
export type DumpedItem =
  | { readonly kind: "batch"; readonly batch: DumpedBatch }
  | { readonly kind: "rest"; readonly rest: DumpedRest };

type IterateOptions = Omit<DumpOptions, "visit">;

/** Passes the batches and gaps of a `.log` file to `visit`, without judging them. */
export function dumpSegment(
  fileSystem: FileSystem,
  path: string,
  options: DumpOptions,
): Promise<void>;
/**
 * @deprecated Pass `visit`. This form yields the batches, and ends at the first unreadable place.
 */
export function dumpSegment(
  fileSystem: FileSystem,
  path: string,
  options: IterateOptions,
): AsyncGenerator<DumpedItem, void, undefined>;
export function dumpSegment(
  fileSystem: FileSystem,
  path: string,
  options: DumpOptions | IterateOptions,
): Promise<void> | AsyncGenerator<DumpedItem, void, undefined> {
  return "visit" in options
    ? visitSegment(fileSystem, path, options)
    : iterateSegment(fileSystem, path, options);
}

/** An item whose visit ends when `resume` is called. */
interface Visit {
  readonly item: DumpedBatch | DumpedGap;
  readonly resume: (wantsMore: boolean) => void;
}

async function* iterateSegment(
  fileSystem: FileSystem,
  path: string,
  options: IterateOptions,
): AsyncGenerator<DumpedItem, void, undefined> {
  const file = await fileSystem.open(path, "read");
  const fileBytes = await file.size().finally(() => file.close());
  let deliver: (visit: Visit | undefined) => void = () => {};
  const nextVisit = (): Promise<Visit | undefined> =>
    new Promise((resolve) => {
      deliver = resolve;
    });
  let arriving = nextVisit();
  const dumping = visitSegment(fileSystem, path, {
    ...options,
    visit: (item) => new Promise((resume) => deliver({ item, resume })),
  });
  const end = (): void => deliver(undefined);
  dumping.then(end, end);
  let visit = await arriving;
  try {
    while (visit !== undefined) {
      const { item } = visit;
      if (item.kind === "gap") {
        const { position, problem } = item;
        yield { kind: "rest", rest: { position, problem, sizeBytes: fileBytes - position } };
        return;
      }
      yield { kind: "batch", batch: item };
      arriving = nextVisit();
      visit.resume(true);
      visit = await arriving;
    }
  } finally {
    visit?.resume(false);
    await dumping;
  }
}
