// Gives a job's state its decoded data. A broker's answer has only the first bytes of the stored value.

import type { JobStatus, QueueJob } from "@millrace/client-admin";
import { firstRecords } from "@millrace/client-consumer/internal";
import { type ClusterClient, throwIfAborted } from "@millrace/client-core";
import { warnerOf } from "@millrace/client-core/internal";
import { isMillraceError } from "@millrace/protocol";
import type { AbortSignalLike } from "@millrace/runtime";
import { withDeadline } from "../keys/requests/key-leader.js";
import { shownBytes } from "../typed/shown-bytes.js";
import { type Decoding, readTyped } from "../typed/typed-consumer.js";

/** The state is known already, so the call waits no longer for the data. */
const FETCH_TIMEOUT_MS = 5_000;

interface DataSource<Data> {
  readonly cluster: ClusterClient;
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
    return { ...job };
  }
  const { key, value: _, ...rest } = job;
  return { ...rest, key: shownBytes(key) };
}

const shownForms: PropertyDescriptorMap = {
  toJSON: {
    value(this: JobStatus): object {
      return Object.fromEntries(
        Object.entries(shown(this)).map(([name, value]) => [name, sendable(value)]),
      );
    },
  },
  [Symbol.for("nodejs.util.inspect.custom")]: {
    value(this: JobStatus): object {
      return shown(this);
    },
  },
};

export async function withData<State extends JobStatus, Data>(
  state: State,
  source: DataSource<Data>,
  delayedValue: Uint8Array | null | undefined,
): Promise<State & { readonly data?: Data }> {
  const job: JobStatus = state;
  if (!("value" in job)) {
    return delayedValue === undefined
      ? state
      : Object.defineProperties({ ...state, ...decoded(delayedValue, source) }, shownForms);
  }
  const isWhole = (job.value?.length ?? 0) >= job.valueBytes;
  const found =
    (isWhole ? decoded(job.value, source) : undefined) ?? (await fromTopic(job, source));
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
async function fromTopic<Data>(
  { offset, partition, timestamp, topic }: QueueJob,
  { cluster, serdes, signal }: DataSource<Data>,
): Promise<{ data: Data } | undefined> {
  const place = { topic, partition, offset, end: offset + 1 };
  try {
    return await withDeadline(cluster, { signal, timeoutMs: FETCH_TIMEOUT_MS }, async (limit) => {
      const [record] = (await firstRecords(cluster, [place], limit, "uncommitted")).values();
      throwIfAborted(limit);
      const typed =
        record?.timestamp === timestamp
          ? await readTyped(record, { serdes, onInvalid: "skip" })
          : undefined;
      return typed && { data: typed.value };
    });
  } catch (error) {
    throwIfAborted(signal);
    const cause = isMillraceError(error) ? error.code : "its codec has failed";
    const message = `the state of a job of queue ${topic} has no data, because its record cannot be read: ${cause}`;
    warnerOf(cluster.runtime.logger)(message, "continuing");
    return undefined;
  }
}
