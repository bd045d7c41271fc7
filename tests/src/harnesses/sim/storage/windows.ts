// The storage suite on a disk with Windows' rules, beside a program that holds files.

import type { SimDisk, Simulation } from "@millrace/simulation";
import type { Hazards } from "./hazards.js";
import type { PlantedRuntime } from "./planted-bugs.js";

/**
 * Aims a seed at renames, where Windows differs. The usual mixture spreads its crashes over nine
 * kinds of operations, and most of its seeds have no compacted log, which renames most often.
 */
export function aimedAtRenames(hazards: Hazards): Hazards {
  return { ...hazards, isCompacting: true, crashAtOperation: 0.7, crashKinds: ["rename"] };
}

/** A virus scanner opens a file just before storage renames, replaces or removes it. */
export function scanFiles(simulation: Simulation, disk: SimDisk): void {
  const { random } = simulation;
  const share = random.float() < 0.25 ? 0 : random.float() * 0.1;
  let busyUntilMs = 0;
  disk.onOperation(({ kind, path }) => {
    const changesName = kind === "rename" || kind.startsWith("remove");
    if (!changesName || simulation.nowMs < busyUntilMs || random.float() >= share) {
      return;
    }
    const stem = path.replace(/\.(tmp|swap|cleaned)$/, "");
    const files = disk.paths().filter((each) => each.startsWith(stem));
    const file = files[random.below(Math.max(1, files.length))];
    if (file !== undefined) {
      // A life lasts some dozens of milliseconds, so a crash ends most waits for a long hold.
      const durationMs = random.float() * (random.float() < 0.1 ? 4_000 : 10);
      disk.hold(file, durationMs);
      busyUntilMs = simulation.nowMs + 2 * durationMs;
    }
  });
}

/** A crash may end the retries of such a rename before they fail, so the attempt itself counts. */
export function replacedOpenFile({ faultCounts }: Simulation): string | undefined {
  return faultCounts.has("disk.replaceOpenFile")
    ? "storage tried to replace a file that it has open"
    : undefined;
}

/** The compacted log keeps its removed segments open for the default minute, across its cleanings. */
export function withLateRemovals(planted: PlantedRuntime): PlantedRuntime {
  return {
    ...planted,
    entriesOf: (entries) => ({ ...planted.entriesOf(entries), "file.delete.delay.ms": "60000" }),
  };
}
