// Stores the appends of one request whose versions match. Those of a partition share a batch. If the
// topic refuses that batch, each is stored alone, so that only the faulty one fails.

import { errorFromItem } from "@millrace/client-core";
import {
  errorName,
  RECORD_BATCH_HEADER_BYTES,
  RecordBatchBuilder,
  type RecordInput,
  RecordWalker,
  type ResponseOf,
  readBatchHeader,
  versionOfRecord,
} from "@millrace/protocol";
import { assertInvariant, Budget } from "@millrace/runtime";
import { appendBatches, type Services } from "../../../handlers/records/produce.js";
import type { Observation } from "../../../partitions/names/key-heads.js";
import type { Partition } from "../../../partitions/partition.js";
import type { Call } from "../../../requests/operation.js";
import type { KeyTarget } from "../log/key-target.js";

/** A read of one key unpacks the whole batch, so shared batches stay small. */
const SHARED_BYTES_MAX = new Budget("keys.append.batch.bytes", 16 * 1024);
const ALL_REPLICAS = -1;

/** The errors that one append of a shared batch can cause. */
const ownFaults: ReadonlySet<string> = new Set([
  "INVALID_RECORD",
  "INVALID_TIMESTAMP",
  "MESSAGE_TOO_LARGE",
  "RECORD_LIST_TOO_LARGE",
]);

export interface CheckedAppend {
  readonly target: KeyTarget;
  readonly records: readonly RecordInput[];
  readonly keyHash: number;
  /** Counts other writes to the key. The append is stored only while there are none. */
  readonly observation: Observation;
}

export interface StoredAppend {
  readonly version: string;
  readonly warning: string | null;
}

interface Waiting {
  readonly append: CheckedAppend;
  readonly sizeBytes: number;
  readonly resolve: (stored: StoredAppend | undefined) => void;
  readonly reject: (error: unknown) => void;
}

type Produced = ResponseOf<"produce">["partitions"][number];

export class AppendWriter {
  readonly #broker: Services;
  readonly #call: Call;
  readonly #timeoutMs: number;
  readonly #waiting = new Map<Partition, Waiting[]>();
  #hasFlushed = false;

  constructor(broker: Services, call: Call, timeoutMs: number) {
    this.#broker = broker;
    this.#call = call;
    this.#timeoutMs = timeoutMs;
  }

  /** Resolves when the append is committed; to undefined if it must be checked again. */
  store(append: CheckedAppend): Promise<StoredAppend | undefined> {
    if (this.#hasFlushed && this.#waiting.size === 0) {
      this.#broker.runtime.clock.defer(() => this.flush());
    }
    const { partition } = append.target.log;
    const list = this.#waiting.getOrInsert(partition, []);
    const sizeBytes = append.records.reduce(
      (sum, record) => sum + RecordBatchBuilder.estimateBytes(record),
      0,
    );
    return new Promise((resolve, reject) => list.push({ append, sizeBytes, resolve, reject }));
  }

  /** The request calls it once, when it has begun all its appends. Later ones wait for one turn. */
  flush(): void {
    this.#hasFlushed = true;
    for (const list of this.#waiting.values()) {
      let members = new Map<number, Waiting>();
      let bytes = 0;
      for (const member of list) {
        // Within one batch, an append would not see another of its key.
        if (
          members.has(member.append.keyHash) ||
          bytes + member.sizeBytes > SHARED_BYTES_MAX.limit
        ) {
          void this.#write([...members.values()]);
          members = new Map();
          bytes = 0;
        }
        members.set(member.append.keyHash, member);
        bytes += member.sizeBytes;
      }
      void this.#write([...members.values()]);
    }
    this.#waiting.clear();
  }

  /** Settles each member, and never rejects. */
  async #write(candidates: readonly Waiting[]): Promise<void> {
    const members = candidates.filter(isUnchanged);
    checkAgain(candidates.filter((member) => !isUnchanged(member)));
    if (members.length === 0) {
      return;
    }
    try {
      assertInvariant(haveDistinctKeys(members), "a batch has one append of a key", members.length);
      const batch = this.#batchOf(members);
      const produced = await this.#produce(batch, members);
      const error = errorName(produced.errorCode);
      if (error === "NONE") {
        report(members, batch, produced);
      } else if (error === "KEY_PENDING") {
        checkAgain(members);
      } else if (ownFaults.has(error) && members.length > 1) {
        await Promise.all(members.map((member) => this.#write([member])));
      } else {
        throw errorFromItem(produced);
      }
    } catch (error) {
      for (const { reject } of members) {
        reject(error);
      }
    }
  }

  #batchOf(members: readonly Waiting[]): Uint8Array {
    const initialBytes = members.reduce(
      (sum, { sizeBytes }) => sum + sizeBytes,
      RECORD_BATCH_HEADER_BYTES,
    );
    const builder = new RecordBatchBuilder({ initialBytes });
    for (const { append } of members) {
      for (const record of append.records) {
        builder.append(record);
      }
    }
    return builder.build({ compute: this.#broker.runtime.compute });
  }

  async #produce(records: Uint8Array, members: readonly Waiting[]): Promise<Produced> {
    const { log } = (members[0] as Waiting).append.target;
    const { partition, topicId } = log.partition;
    const partitions = [{ topicId, partition, recordsLength: records.length }];
    const { access, caller } = this.#call;
    const { body } = await appendBatches(
      this.#broker,
      { acks: ALL_REPLICAS, timeoutMs: this.#timeoutMs, partitions },
      {
        access,
        caller,
        records,
        holdUntil: (work) => this.#call.holdUntil(work),
        // The log then takes a copy, and these bytes can still be read for the versions.
        releaseRecords: () => {},
        precondition: () => log.isCurrent && members.every(isUnchanged),
      },
    );
    return body.partitions[0] as Produced;
  }
}

const isUnchanged = ({ append }: Waiting): boolean => append.observation.changes === 0;

const haveDistinctKeys = (members: readonly Waiting[]): boolean =>
  members.length === 1 ||
  new Set(members.map(({ append }) => append.keyHash)).size === members.length;

function checkAgain(members: readonly Waiting[]): void {
  for (const { resolve } of members) {
    resolve(undefined);
  }
}

function report(members: readonly Waiting[], batch: Uint8Array, produced: Produced): void {
  const { baseOffset, errorMessage: warning, logAppendTime } = produced;
  const header = readBatchHeader(batch);
  const walker = new RecordWalker(header, batch.subarray(RECORD_BATCH_HEADER_BYTES));
  for (const { append, resolve } of members) {
    for (let left = append.records.length; left > 0; left--) {
      walker.next();
    }
    const { bytes, end, keyLength, keyStart } = walker;
    const offset = baseOffset + walker.offset - header.baseOffset;
    const timestamp = logAppendTime < 0 ? walker.timestamp : logAppendTime;
    const last = { bytes, end, keyLength, keyStart, offset, timestamp };
    resolve({ version: versionOfRecord(last, append.target.origin), warning });
  }
}
