// Gives a job's state its decoded data.

import type { JobStatus, QueueJob } from "@millrace/client-admin";
import { findJob, type JobOutcome, type JobQuery } from "@millrace/client-admin";
import { firstRecords } from "@millrace/client-consumer";
import { type ClusterClient, throwIfAborted, warnerOf } from "@millrace/client-core";
import { isMillraceError } from "@millrace/protocol";
import type { AbortSignalLike } from "@millrace/runtime";
import { withDeadline } from "../keys/requests/key-leader.js";
import { SchemaNeeded } from "../typed/registered-serde.js";
import { InvalidDataError } from "../typed/serde.js";
import { shownBytes } from "../typed/shown-bytes.js";
import type { Decoding } from "../typed/typed-consumer.js";

/** The state is known already, so the call waits no longer for the data. */
const FETCH_TIMEOUT_MS = 5_000;

type Content = NonNullable<JobOutcome["content"]>;

export interface DataSource<Data> {
  readonly cluster: ClusterClient;
  readonly query: JobQuery;
  readonly serdes: Decoding<unknown, Data>["serdes"];
  readonly signal: AbortSignalLike | undefined;
}

/** Returns the value, or its JSON with each `bigint` as text if it has one. */
function sendable(value: unknown): unknown {
  let hasBigInt = false;
  const text = JSON.stringify(value, (_, part: unknown) => {
    hasBigInt ||= typeof part === "bigint";
    return typeof part === "bigint" ? String(part) : part;
  });
  return hasBigInt ? JSON.parse(text) : value;
}

/** The JSON and the printed form have the data in place of the stored bytes. */
function shown(job: JobStatus): object {
  if (!("value" in job)) {
    return { ...job, ...("key" in job && { key: shownBytes(job.key) }) };
  }
  const { key, value: _, ...rest } = job;
  return { ...rest, key: shownBytes(key) };
}

const INSPECT = Symbol.for("nodejs.util.inspect.custom");

const shownForms: PropertyDescriptorMap = {
  toJSON: {
    value(this: JobStatus): object {
      return Object.fromEntries(
        Object.entries(shown(this)).map(([name, value]) => [name, sendable(value)]),
      );
    },
  },
  [INSPECT]: {
    value(this: JobStatus): object {
      const fields: { readonly key?: unknown } = shown(this);
      const { key } = fields;
      // Plain text would suggest that `job.key === "a"` can be true.
      return typeof key === "string"
        ? { ...fields, key: { [INSPECT]: () => `<bytes of ${JSON.stringify(key)}>` } }
        : fields;
    },
  },
};

/** Returns the state without `data`. Its JSON also leaves out the stored value. */
export function withoutData<State extends JobStatus>(state: State): State {
  return "key" in state ? Object.defineProperties({ ...state }, shownForms) : state;
}

export async function withData<State extends JobStatus, Data>(
  state: State,
  source: DataSource<Data>,
  { content, delayedValue }: Pick<JobOutcome, "content" | "delayedValue">,
): Promise<State & { readonly data?: Data }> {
  const job: JobStatus = state;
  if (!("value" in job)) {
    return delayedValue === undefined
      ? withoutData(state)
      : Object.defineProperties({ ...state, ...decoded(delayedValue, source) }, shownForms);
  }
  if (job.offset < 0) {
    // The job was removed while it was delayed, so it has no record.
    return withoutData(state);
  }
  const isWhole = (job.value?.length ?? 0) >= job.valueBytes;
  const found =
    (isWhole ? decoded(job.value, source) : undefined) ?? (await fromRecord(job, content, source));
  return Object.defineProperties({ ...state, ...found }, shownForms);
}

function decoded<Data>(
  value: Uint8Array | null,
  { serdes }: DataSource<Data>,
): { data: Data } | undefined {
  const record = {
    get headers(): never {
      throw new Error("the answer lacks the headers, which can name the value's schema");
    },
  };
  try {
    return { data: serdes.value.deserialize(value, record) };
  } catch {
    // The whole record decides.
    return undefined;
  }
}

/** Resolves to undefined if the record is gone, or does not fit the queue's type. */
async function fromRecord<Data>(
  job: QueueJob,
  given: Content | undefined,
  source: DataSource<Data>,
): Promise<{ data: Data } | undefined> {
  const { cluster, serdes, signal } = source;
  try {
    const content = given ?? (await readContent(job, source));
    return content && { data: await deserialize(content, serdes) };
  } catch (error) {
    throwIfAborted(signal);
    if (!(error instanceof InvalidDataError)) {
      const cause = isMillraceError(error) ? error.code : "its codec has failed";
      const message = `the state of a job of queue ${job.topic} has no data, because its record cannot be read: ${cause}`;
      warnerOf(cluster.runtime.logger)(message, "continuing");
    }
    return undefined;
  }
}

async function deserialize<Data>(
  content: Content,
  serdes: DataSource<Data>["serdes"],
): Promise<Data> {
  for (;;) {
    try {
      return serdes.value.deserialize(content.value, content);
    } catch (error) {
      if (!(error instanceof SchemaNeeded)) {
        throw error;
      }
      await error.load(serdes.registry);
    }
  }
}

/** A broker adds the headers of a short value only on request. */
export async function readContent(
  { offset, partition, timestamp, topic, value, valueBytes }: QueueJob,
  { cluster, query }: Pick<DataSource<unknown>, "cluster" | "query">,
  asksBroker: boolean = (value?.length ?? 0) >= valueBytes,
): Promise<Content | undefined> {
  const { signal } = query.options;
  if (asksBroker) {
    const { content, status } = await findJob(
      query,
      { topic, partition, offset },
      { withValue: true },
    );
    if (content !== undefined) {
      return "timestamp" in status && status.timestamp === timestamp ? content : undefined;
    }
  }
  const place = { topic, partition, offset, end: offset + 1 };
  return await withDeadline(cluster, { signal, timeoutMs: FETCH_TIMEOUT_MS }, async (limit) => {
    const [record] = (await firstRecords(cluster, [place], limit, "uncommitted")).values();
    throwIfAborted(limit);
    return record?.timestamp === timestamp ? record : undefined;
  });
}
