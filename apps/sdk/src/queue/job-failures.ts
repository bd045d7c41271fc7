// The event `failed` of a worker, which also names its job.

import type { ConsumerRecord, RecordFailure } from "@millrace/client-consumer";
import { failedRecords, jobIdOf } from "@millrace/client-consumer/internal";
import type { Decoding } from "../typed/typed-consumer.js";
import { deserialize } from "../typed/typed-record.js";

/** A failed attempt of a job. */
export interface JobFailure<Data> extends RecordFailure {
  /** The id that `queue.job` and `queue.retry` take. */
  readonly jobId: string;
  /** The job's data; undefined if it does not fit. A printed, spread or serialized event lacks it. */
  readonly data: Data | undefined;
}

type Serdes<Data> = Decoding<Uint8Array | null, Data>["serdes"];
type Listener<Data> = (event: JobFailure<Data>) => void;

export class JobFailures<Data> {
  readonly #serdes: Serdes<Data>;
  /** The ids that a broker has checked, which can differ from the one in the record's headers. */
  readonly #checkedIds = new WeakMap<ConsumerRecord, string>();
  /** A listener that is added twice is called once. */
  readonly #adapted = new WeakMap<object, (event: RecordFailure) => void>();

  constructor(serdes: Serdes<Data>) {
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

  #eventOf(failure: RecordFailure): JobFailure<Data> {
    const record = failedRecords.get(failure) as ConsumerRecord;
    const jobId = this.#checkedIds.get(record) ?? jobIdOf(record);
    const get = dataGetter(this.#serdes, record.copy());
    return Object.defineProperty({ ...failure, jobId }, "data", { get }) as JobFailure<Data>;
  }
}

/** It closes over the copy alone, so an event that is kept holds no whole response. */
function dataGetter<Data>(serdes: Serdes<Data>, copy: ConsumerRecord): () => Data | undefined {
  return () => {
    try {
      return deserialize(serdes, copy).value;
    } catch {
      // The event's `error` says why.
      return undefined;
    }
  };
}
