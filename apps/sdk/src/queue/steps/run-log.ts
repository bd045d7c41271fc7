// Reads and writes the key of one run. Each append of a worker expects the last version, so two deliveries
// of a job never both store an outcome.

import type { ConsumerRecord } from "@millrace/client-consumer";
import { isStepVersion, MillraceError, STEP_HEADER, stepVersionOf } from "@millrace/protocol";
import type { KeyLog } from "../../keys/key-log.js";
import { hasCode } from "../error-codes.js";
import {
  isEntry,
  type NoteRecord,
  type Numbered,
  type OwnRecord,
  RunHistory,
  type Stored,
} from "./history.js";

export const VALUE_BYTES_MAX = 2 ** 20;
export const RUN_ENTRIES_MAX = 10_000;
export const RUN_BYTES_MAX = 16 * 2 ** 20;
const APPEND_RECORDS_MAX = 200;

export type WithValue<Record> = Record & { readonly value?: Uint8Array | null };

/** Decides on a record by the history as it is at the append. Undefined stores nothing. */
export type Decision = () => WithValue<OwnRecord> | undefined;

export interface StepRecord {
  readonly value: Uint8Array | null;
  readonly headers: readonly { readonly key: string; readonly value: string }[];
}

/** The facts that every record of a run repeats. The broker needs them to delete old steps. */
export interface RunFacts {
  readonly jobId: string;
  readonly keepMs?: number | undefined;
}

/** Another delivery of the job has written to the run. */
export class Superseded extends Error {}

export const failure = (
  code: "ABORTED" | "INVALID_ARGUMENT" | "INVALID_RECORD" | "STEPS_LOST",
  message: string,
): MillraceError => new MillraceError(code, message, { fatal: false });

export function recordOf(
  { value = null, ...fields }: WithValue<NoteRecord | Numbered>,
  facts: RunFacts,
): StepRecord {
  const text = JSON.stringify({ version: stepVersionOf(fields.type), ...facts, ...fields });
  return { value, headers: [{ key: STEP_HEADER, value: text }] };
}

function storedIn(record: ConsumerRecord): Stored {
  const fields = JSON.parse(record.header(STEP_HEADER) ?? "{}");
  if (!isStepVersion(fields.version)) {
    const { offset, partition, topic } = record;
    throw new MillraceError(
      "UNSUPPORTED_VERSION",
      `offset ${offset} of ${topic}-${partition} is no step that this release can read`,
      { fatal: false },
    );
  }
  return { ...fields, atMs: record.timestamp, value: record.value?.slice() ?? null };
}

export class RunReader {
  readonly history = new RunHistory();
  /** The version of the key that the history has reached. */
  version: string | undefined;
  protected readonly key: KeyLog;

  constructor(key: KeyLog) {
    this.key = key;
  }

  /** Reads the new records. Calls must not overlap. */
  async read(): Promise<this> {
    const { records, version } = await this.key.read({ after: this.version });
    for (const record of records.map(storedIn)) {
      this.history.add(record);
    }
    this.version = version;
    return this;
  }
}

interface Writer extends RunFacts {
  /** The generated id of the job's record. */
  readonly place: string;
  nowMs(): number;
}

export class RunLog extends RunReader {
  readonly #writer: Writer;
  #turn: Promise<unknown> = Promise.resolve();
  /** The decisions that share the next append. */
  #next: { readonly decisions: Decision[]; readonly stored: Promise<void> } | undefined;

  constructor(key: KeyLog, writer: Writer) {
    super(key);
    this.#writer = writer;
  }

  /** Begins with a copy of what another reader has read. */
  startFrom({ history, version }: RunReader): this {
    for (const record of history.records) {
      this.history.add(record);
    }
    this.version = version;
    return this;
  }

  /** Reads the new notes. @throws Superseded */
  refresh(): Promise<void> {
    return this.#inTurn(() => this.#readNotes());
  }

  /** Resolves when the history has the record. After a failure, all later calls fail too. @throws Superseded */
  append(decision: Decision): Promise<void> {
    if (this.#next === undefined) {
      const decisions: Decision[] = [];
      const stored = this.#inTurn(async () => {
        this.#next = undefined;
        while (decisions.length > 0) {
          await this.#appendSome(decisions);
        }
      });
      this.#next = { decisions, stored };
    }
    this.#next.decisions.push(decision);
    return this.#next.stored;
  }

  /** Appends the record through `commit`, which adds it to a transaction. */
  appendWith(
    record: OwnRecord,
    commit: (key: KeyLog, record: StepRecord, expect: string) => Promise<unknown>,
  ): Promise<void> {
    return this.#inTurn(async () => {
      const number = this.history.nextNumber;
      const encoded = this.#encode({ ...record, number, place: this.#writer.place });
      while (!(await this.#attempt(() => commit(this.key, encoded, this.version as string)))) {
        // Only notes have come in between.
      }
      await this.#readNotes(number + 1);
    });
  }

  #inTurn(work: () => Promise<void>): Promise<void> {
    const done = this.#turn.then(work);
    this.#turn = done;
    return done;
  }

  async #appendSome(decisions: Decision[]): Promise<void> {
    const { history } = this;
    const records: WithValue<Numbered>[] = [];
    let [count, bytes] = [0, 0];
    for (
      ;
      count < Math.min(decisions.length, APPEND_RECORDS_MAX) && bytes < VALUE_BYTES_MAX / 2;
      count++
    ) {
      const record = decisions[count]?.();
      if (record !== undefined) {
        records.push({
          ...record,
          number: history.nextNumber + records.length,
          place: this.#writer.place,
        });
        bytes += record.value?.length ?? 0;
      }
    }
    if (
      history.entryCount + records.filter(isEntry).length > RUN_ENTRIES_MAX ||
      history.bytes + bytes > RUN_BYTES_MAX
    ) {
      throw failure(
        "INVALID_RECORD",
        `a job can store ${RUN_ENTRIES_MAX} steps, notifications and results of children, with 16 MiB together, and a retry repeats a step that has run without being stored; let steps and children return the address of large data, and give long loops to further jobs`,
      );
    }
    const send = async (): Promise<void> => {
      const encoded = records.map((record) => this.#encode(record));
      this.version = (await this.key.append(encoded, { expect: this.version as string })).version;
    };
    if (records.length === 0 || (await this.#attempt(send))) {
      decisions.splice(0, count);
      for (const record of records) {
        history.add({ value: null, ...record, atMs: this.#writer.nowMs() });
      }
    }
  }

  #encode(record: WithValue<Numbered>): StepRecord {
    const { jobId, keepMs } = this.#writer;
    return recordOf(record, { jobId, keepMs });
  }

  /** Resolves to false if new notes have come first. */
  async #attempt(write: () => Promise<unknown>): Promise<boolean> {
    try {
      await write();
      return true;
    } catch (error) {
      if (!hasCode(error, "VERSION_CONFLICT")) {
        throw error;
      }
      await this.#readNotes();
      return false;
    }
  }

  async #readNotes(nextNumber = this.history.nextNumber): Promise<void> {
    await this.read();
    if (this.history.nextNumber !== nextNumber) {
      throw new Superseded("another delivery of the job has stored a step");
    }
  }
}
