// The broker's access to the key of one run, and the three records that it writes there (ADR 75).
//
//   lost      a gap in the numbers, so that every worker fails with STEPS_LOST
//   resume    a retry is on its way, so the run is young again
//   restart   a retry has accepted the loss, and the earlier records count no more
//
// Each append expects the version that was read. So a retry and the deletion of its steps never both succeed.

import { errorFromItem, textBytes } from "@millrace/client-core";
import type { TopicImage } from "@millrace/controller";
import {
  batchHeaders,
  type DecodedRecord,
  isStepVersion,
  NO_VERSION,
  partitionForKey,
  RecordBatchBuilder,
  readBatch,
  STEP_HEADER,
  STEP_VERSION,
} from "@millrace/protocol";
import { randomUuid } from "@millrace/runtime";
import { DECOMPRESSED_BYTES_MAX } from "../../../partitions/appending/compressed-contents.js";
import { headerText } from "../../../util/header-text.js";
import { askNode, exchangeWith, leaderOf } from "../answers/peers/peer-requests.js";
import type { QueueBroker } from "../services.js";

export const KEEP_MS_DEFAULT = 86_400_000;
/** No run reaches this number, so the record leaves a gap whatever precedes it. */
const LOST_NUMBER = 2 ** 30;
const APPEND_TIMEOUT_MS = 5_000;

export interface StepFacts {
  readonly jobId: string;
  readonly keepMs?: number | undefined;
  /** Notes have none. */
  readonly number?: number;
  readonly type?: string;
  /** With the type `children`: their queue. */
  readonly queue?: unknown;
}

/** Returns undefined for a record that is no step of a known version. */
export function factsOf({ headers }: DecodedRecord): StepFacts | undefined {
  try {
    const facts = JSON.parse(headerText(headers, STEP_HEADER) ?? "");
    return isStepVersion(facts.version) && typeof facts.jobId === "string" ? facts : undefined;
  } catch {
    return undefined;
  }
}

export class StoredRun {
  /** The key's last record. */
  last: DecodedRecord | undefined;
  /** The facts of its last numbered record. */
  facts: StepFacts | undefined;
  readonly #broker: QueueBroker;
  readonly #steps: TopicImage;
  readonly #key: Uint8Array;
  #version: string = NO_VERSION;

  private constructor(broker: QueueBroker, steps: TopicImage, runId: string) {
    this.#broker = broker;
    this.#steps = steps;
    this.#key = textBytes(runId);
  }

  static async read(broker: QueueBroker, steps: TopicImage, runId: string): Promise<StoredRun> {
    const run = new StoredRun(broker, steps, runId);
    await run.#read(true);
    // Notes can follow a worker's last record.
    if (run.last !== undefined && run.facts === undefined) {
      run.#version = NO_VERSION;
      while (await run.#read(false)) {
        // The key has more records.
      }
    }
    return run;
  }

  /** Resolves to false if the key has got another record since it was read. */
  async append(
    type: "lost" | "restart" | "resume",
    { jobId, keepMs }: StepFacts,
  ): Promise<boolean> {
    const { clock, compute, random } = this.#broker.runtime;
    const number = { lost: LOST_NUMBER, restart: 0, resume: (this.facts?.number ?? -1) + 1 }[type];
    const value = JSON.stringify({ version: STEP_VERSION, jobId, keepMs, type, number, place: "" });
    const builder = new RecordBatchBuilder();
    const timestamp = Math.floor(clock.nowMs());
    builder.append({ key: null, value: null, headers: [{ key: STEP_HEADER, value }], timestamp });
    const append = {
      topicId: this.#steps.topicId,
      key: this.#key,
      expect: this.#version,
      recordCount: 1,
      appendId: randomUuid(random),
      isNamed: false,
      isRepeat: false,
    };
    const request = { timeoutMs: APPEND_TIMEOUT_MS, appends: [append] };
    const batch = builder.build({ compute });
    const { results } = await askNode(this.#broker, this.#leader, "appendKeys", request, batch);
    const error = results.filter((it) => it.errorCode !== 0).map((it) => errorFromItem(it))[0];
    if (error !== undefined && error.code !== "VERSION_CONFLICT") {
      throw error;
    }
    return error === undefined;
  }

  get #leader(): number {
    const partition = partitionForKey(this.#key, this.#steps.partitions.length);
    return leaderOf(this.#broker, this.#steps, partition);
  }

  /** Resolves to whether more records follow. */
  async #read(isLatest: boolean): Promise<boolean> {
    const { topicId } = this.#steps;
    const request = { topicId, key: this.#key, after: this.#version, limit: 1_000, isLatest };
    const { body, records } = await exchangeWith(this.#broker, this.#leader, "readKey", request);
    const { compute } = this.#broker.runtime;
    const options = { compute, maxDecompressedBytes: DECOMPRESSED_BYTES_MAX };
    for (const { position } of batchHeaders(records)) {
      for (const record of await readBatch(records, position, options)) {
        const facts = factsOf(record);
        this.last = record;
        this.facts = facts?.number === undefined ? this.facts : facts;
      }
    }
    this.#version = body.version;
    return body.hasMore;
  }
}
