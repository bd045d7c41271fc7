// The facts about a job that a program gets outside its handler: in events, and in `retryFor`.

import {
  type ConsumerRecord,
  failedRecords,
  jobIdOf,
  QueueRecord,
  type RecordFailure,
} from "@millrace/client-consumer";
import type { Decoding } from "../typed/typed-consumer.js";
import { deserialize } from "../typed/typed-record.js";
import type { LocalWorkers } from "./local-workers.js";
import type { JobToRetry } from "./queue-definition.js";

/** A failed attempt of a job. */
export interface JobFailure<Data> extends RecordFailure {
  /** The id that `queue.job` and `queue.retry` take. */
  readonly jobId: string;
  /** The job's data; undefined if it does not fit. A printed, spread or serialized event lacks it. */
  readonly data: Data | undefined;
}

/** A job that is done. */
export interface JobCompletion<Data, Result = unknown> {
  /** The id that its `add` has returned. */
  readonly jobId: string;
  /** The data that its handler got. */
  readonly data: Data;
  /** The value that the handler has returned, or has passed to `accept`. */
  readonly result: Result;
}

type Serdes<Data> = Decoding<Uint8Array | null, Data>["serdes"];
type Listener<Data> = (event: JobFailure<Data>) => void;

export class JobFailures<Data> {
  readonly #serdes: Serdes<Data>;
  readonly #workers: LocalWorkers;
  /** The ids that a broker has checked, which can differ from the one in the record's headers. */
  readonly #checkedIds = new WeakMap<ConsumerRecord, string>();
  /** A listener that is added twice is called once. */
  readonly #adapted = new WeakMap<object, (event: RecordFailure) => void>();

  constructor(serdes: Serdes<Data>, workers: LocalWorkers) {
    this.#workers = workers;
    this.#serdes = serdes;
  }

  noteCheckedId(record: ConsumerRecord, jobId: string): string {
    this.#checkedIds.set(record, jobId);
    return jobId;
  }

  /** Returns the listener for the worker's consumer. */
  adapt(listener: Listener<Data>): (event: RecordFailure) => void {
    const adapted =
      this.#adapted.get(listener) ?? ((event: RecordFailure) => listener(this.#eventOf(event)));
    this.#adapted.set(listener, adapted);
    return adapted;
  }

  /** Returns the argument of `retryFor`; undefined if the data does not fit. */
  jobToRetry(record: QueueRecord): JobToRetry<Data> | undefined {
    const { attempt, key, recordId: id } = record;
    const decoded = decode(this.#serdes, record);
    return decoded && { jobId: this.#idOf(record), id, key, attempt, data: decoded.data };
  }

  #idOf(record: ConsumerRecord): string {
    return this.#checkedIds.get(record) ?? jobIdOf(record);
  }

  #eventOf(failure: RecordFailure): JobFailure<Data> {
    const record = failedRecords.get(failure) as QueueRecord;
    const jobId = this.#idOf(record);
    if (failure.isFinal) {
      this.#workers.noteFailing(QueueRecord.jobOf(record), jobId);
    }
    const get = dataGetter(this.#serdes, record.copy());
    return Object.defineProperty({ ...failure, jobId }, "data", { get }) as JobFailure<Data>;
  }
}

/** It closes over the copy alone, so an event that is kept holds no whole response. */
function dataGetter<Data>(serdes: Serdes<Data>, copy: ConsumerRecord): () => Data | undefined {
  return () => decode(serdes, copy)?.data;
}

function decode<Data>(serdes: Serdes<Data>, record: ConsumerRecord): { data: Data } | undefined {
  try {
    return { data: deserialize(serdes, record).value };
  } catch {
    // The job's own failure says why.
    return undefined;
  }
}
