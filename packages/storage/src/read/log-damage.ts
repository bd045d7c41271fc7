// Damage that was found while a log serves: the log is quarantined, durably, and what is undamaged
// of the segment is looked for, so that all of it can be read as after a restart. Readers and the
// scrubber report here.

import { storeQuarantine } from "../files/quarantine-marker.js";
import type { Segment } from "../segment/segment.js";
import type { SegmentDamage } from "../segment/segment-damage.js";
import { surveyDamaged } from "../segment/survey.js";
import { type LogState, logName } from "../state/log-state.js";

export class LogDamage {
  readonly #log: LogState;
  readonly #mapping = new Map<Segment, Promise<void>>();

  constructor(log: LogState) {
    this.#log = log;
  }

  /** Resolves when the quarantine is durable; the search for what is undamaged goes on. */
  async found(damage: SegmentDamage): Promise<void> {
    if (this.#log.isOffline) {
      // Its directory may belong to a new log. If the log opens again, a read finds the damage again.
      return;
    }
    const segment = this.#log.segments.all.find(({ path }) => path === damage.path);
    if (segment !== undefined && !isKnown(segment, damage.position)) {
      void this.#map(segment);
    }
    await this.#quarantine(damage);
  }

  /** Waits until it is known what can be read of the segment, if that is being looked for. */
  async mapped(segment: Segment): Promise<void> {
    await this.#mapping.get(segment);
    if (segment.mappedBytes !== undefined && segment.mappedBytes < segment.sizeBytes) {
      // Writes that were in flight when the corruption was found have completed since.
      await this.#map(segment);
    }
  }

  /** Returns the first offset from this one on that is not known to be lost; undefined if unknown. */
  async endOf(offset: number): Promise<number | undefined> {
    const { segments } = this.#log;
    const segment = segments.at(offset);
    await this.mapped(segment);
    if (offset < segment.baseOffset) {
      return segment.baseOffset;
    }
    if (segment.runs === undefined && offset < segment.endOffset) {
      return undefined;
    }
    const run = segment.runs?.find(({ endOffset }) => endOffset > offset);
    const next = segments.all.find(({ baseOffset }) => baseOffset > offset);
    return run ? Math.max(run.baseOffset, offset) : (next?.baseOffset ?? segment.endOffset);
  }

  #map(segment: Segment): Promise<void> {
    const running = this.#mapping.get(segment);
    if (running !== undefined) {
      return running;
    }
    const mapping = this.#findRuns(segment)
      .catch((error: unknown) => {
        // Nothing is served unverified: who reads there meets the damage again, and it is looked
        // for again.
        const { logger } = this.#log.runtime;
        logger.error({ path: segment.path, error }, "the intact ranges could not be determined");
      })
      .finally(() => this.#mapping.delete(segment));
    this.#mapping.set(segment, mapping);
    return mapping;
  }

  async #findRuns(segment: Segment): Promise<void> {
    const { epochs, runtime, truncations } = this.#log;
    const before = truncations.count;
    const { compute } = runtime;
    const { sizeBytes } = segment;
    const { good } = await surveyDamaged(segment, { epochs, compute });
    if (truncations.count === before) {
      segment.mapRuns(good, sizeBytes);
    }
  }

  /** Durably, so that no start puts the log online again as if nothing had been found. */
  async #quarantine(damage: SegmentDamage): Promise<void> {
    const { directory, runtime, services } = this.#log;
    if (this.#log.damage !== undefined) {
      return;
    }
    this.#log.damage = damage.message;
    runtime.logger.error(
      { log: logName(this.#log.id), path: damage.path, position: damage.position },
      `log quarantined: ${damage.message}`,
    );
    try {
      const { fileSystem } = runtime;
      await services.reserve.useAll(() => storeQuarantine(fileSystem, directory, damage.message));
    } catch (error) {
      runtime.logger.error({ directory, error }, "the quarantine ends with the next start");
    }
  }
}

/** Every batch of a mapped segment was verified: what was left out then is damaged, and no news. */
function isKnown(segment: Segment, position: number): boolean {
  const { runs, mappedBytes = 0 } = segment;
  const isInRun = runs?.some(({ from, to }) => from <= position && position < to) === true;
  return position < mappedBytes && !isInRun;
}
