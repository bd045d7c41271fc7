// Decompresses and validates each compressed batch before it is appended. Offsets, retention and
// look-ups by time rest on the record count and the largest timestamp in the header, and clients
// get both wrong (ADR 11). One batch is checked at a time, which bounds the memory for decompressed
// records; clients take turns, so that one client's backlog does not delay the others.

import {
  type BatchHeader,
  ProtocolError,
  RECORD_BATCH_HEADER_BYTES,
  RecordCheck,
  type RecordLimits,
  type TimestampMs,
} from "@millrace/protocol";
import {
  Budget,
  type Clock,
  type Compute,
  ComputeError,
  joinSnappyStreams,
  kafkaFramingProblem,
  Mutex,
  type PooledBuffer,
  yieldToEventLoop,
} from "@millrace/runtime";

/** Consumers accept as much by default. */
export const DECOMPRESSED_BYTES_MAX = 64 * 1024 * 1024;
/** Between two turns of the event loop. */
const RECORDS_PER_TURN = new Budget("append.check.records", 10_000);
/** Checks follow each other for this long before other work gets a turn of the event loop. */
const SLICE_MS = 4;
/** After a check that took this long, its client pauses for the same time. */
const EXPENSIVE_MS = 100;

export interface Look {
  readonly batch: Uint8Array;
  readonly header: BatchHeader;
  readonly limits: RecordLimits & { readonly maxMessageBytes: number };
  /** The topic's `max.decompressed.message.bytes`. */
  readonly maxBytes: number | undefined;
  /** The client whose batches are queued together. */
  readonly client: string;
  /** Whether its client has hung up meanwhile: it sends the batch again, if it likes. */
  readonly isUnwanted: () => boolean;
}

export interface Checked {
  /** The largest timestamp of the records. */
  readonly maxTimestamp: TimestampMs;
  /** The payload to store instead, if some clients could not read the batch's own. */
  readonly commonPayload: Uint8Array | undefined;
}

const payloadOf = ({ batch, header }: Look): Uint8Array =>
  batch.subarray(RECORD_BATCH_HEADER_BYTES, header.sizeBytes);

export class CompressedContents {
  readonly #compute: Compute;
  readonly #clock: Clock;
  /** By client: resolves when its next batch may get into the broker's line. */
  readonly #clients = new Map<string, Promise<void>>();
  readonly #line = new Mutex();
  /** Time spent on checks since the event loop last had a turn. */
  #sliceMs = 0;

  constructor({ compute, clock }: { readonly compute: Compute; readonly clock: Clock }) {
    this.#compute = compute;
    this.#clock = clock;
  }

  /**
   * Resolves when all records are valid.
   * @throws ProtocolError `NETWORK_EXCEPTION` (the client is gone), `MESSAGE_TOO_LARGE`,
   *   `INVALID_RECORD`, `INVALID_TIMESTAMP`, `TOPIC_AUTHORIZATION_FAILED`
   */
  async check(look: Look): Promise<Checked> {
    const { client } = look;
    let startedMs = 0;
    const result = (this.#clients.get(client) ?? Promise.resolve()).then(() =>
      this.#inTurn(() => {
        startedMs = this.#clock.monotonicMs();
        return this.#look(look);
      }),
    );
    const rest = async (): Promise<void> => {
      const tookMs = this.#clock.monotonicMs() - startedMs;
      if (tookMs >= EXPENSIVE_MS) {
        await this.#clock.sleep(tookMs);
      }
      if (this.#clients.get(client) === rested) {
        this.#clients.delete(client);
      }
    };
    const rested = result.then(rest, rest);
    this.#clients.set(client, rested);
    return result;
  }

  #inTurn(work: () => Promise<Checked>): Promise<Checked> {
    let startedMs = 0;
    const result = this.#line.run(() => {
      startedMs = this.#clock.monotonicMs();
      return work();
    });
    const yieldIfDue = (): Promise<void> | undefined => {
      this.#sliceMs += this.#clock.monotonicMs() - startedMs;
      return this.#sliceMs < SLICE_MS ? undefined : this.#turn();
    };
    void this.#line.run(yieldIfDue);
    return result;
  }

  async #look(look: Look): Promise<Checked> {
    const { header, limits, maxBytes = DECOMPRESSED_BYTES_MAX } = look;
    if (look.isUnwanted()) {
      throw new ProtocolError("NETWORK_EXCEPTION", "the client has disconnected");
    }
    const payload = await this.#decompress(look, Math.min(maxBytes, DECOMPRESSED_BYTES_MAX));
    try {
      const records = new RecordCheck(header, payload.bytes, limits);
      while (!records.advance(RECORDS_PER_TURN.limit)) {
        await this.#turn();
      }
      const commonPayload = await this.#inCommonFraming(look, payload.bytes);
      return { maxTimestamp: records.maxTimestamp, commonPayload };
    } finally {
      payload.release();
    }
  }

  async #inCommonFraming(look: Look, plain: Uint8Array): Promise<Uint8Array | undefined> {
    const { codec } = look.header;
    const sent = payloadOf(look);
    if (codec === "snappy") {
      const joined = joinSnappyStreams(sent);
      return joined === sent ? undefined : joined;
    }
    const problem = kafkaFramingProblem(codec, sent);
    if (problem === undefined) {
      return undefined;
    }
    const recompressed = await this.#compute.compress(codec, plain);
    const sizeBytes = RECORD_BATCH_HEADER_BYTES + recompressed.length;
    if (sizeBytes > look.limits.maxMessageBytes) {
      throw new ProtocolError(
        "MESSAGE_TOO_LARGE",
        `Kafka's clients cannot read ${problem}, and the recompressed batch of ${sizeBytes} bytes exceeds max.message.bytes`,
      );
    }
    return recompressed;
  }

  async #decompress(look: Look, maxBytes: number): Promise<PooledBuffer> {
    const { header } = look;
    const compute = this.#compute;
    const payload = payloadOf(look);
    try {
      return compute.decompressBorrowed === undefined
        ? { bytes: await compute.decompress(header.codec, payload, maxBytes), release: () => {} }
        : await compute.decompressBorrowed(header.codec, payload, maxBytes);
    } catch (error) {
      if (!(error instanceof ComputeError)) {
        throw error;
      }
      if (error.code === "TOO_LARGE") {
        throw new ProtocolError(
          "MESSAGE_TOO_LARGE",
          `the records of this batch take more than ${maxBytes} bytes when they are decompressed: send fewer or smaller records at once`,
        );
      }
      throw new ProtocolError(
        "INVALID_RECORD",
        `the record batch cannot be decompressed: ${error.message}`,
      );
    }
  }

  #turn(): Promise<void> {
    this.#sliceMs = 0;
    return yieldToEventLoop(this.#clock);
  }
}
