// A partition as the protocol asks for it, in memory: what a leader does with the records and
// markers of transactions.

import { MillraceError, type ProducerEpoch, type ProducerId } from "@millrace/protocol";
import type { Marker, TransactionName } from "@millrace/transactions";

export interface ModelRecord extends TransactionName {
  /** Counted for each transaction and partition: a repeated one is known. */
  readonly sequence: number;
  readonly value: string;
}

/** Mistakes of a leader, to be caught. */
export interface PartitionBugs {
  readonly storesBeforeJoining?: boolean;
  readonly trustsTheAnswer?: boolean;
  readonly takesLateMarkers?: boolean;
  readonly forgetsSequences?: boolean;
}

export class ModelPartition {
  readonly number: number;
  readonly #bugs: PartitionBugs;
  readonly #epochs = new Map<ProducerId, ProducerEpoch>();
  /** Records of transactions that have not ended here, in the order of the log. */
  #open: ModelRecord[] = [];
  /** The records that readers of committed records see. */
  readonly committed: string[] = [];

  constructor(number: number, bugs: PartitionBugs) {
    this.number = number;
    this.#bugs = bugs;
  }

  /** Readers of committed records stand still. */
  get hasOpen(): boolean {
    return this.#open.length > 0;
  }

  /** `join`: asks the coordinator to add this partition. */
  async append(record: ModelRecord, join: () => Promise<unknown>): Promise<void> {
    this.#checkEpoch(record);
    const isOpen = this.#open.some(
      ({ epoch, producerId }) => producerId === record.producerId && epoch === record.epoch,
    );
    if (!isOpen && this.#bugs.storesBeforeJoining === true) {
      join().catch(() => undefined);
    } else if (!isOpen) {
      await join();
    }
    if (this.#bugs.trustsTheAnswer !== true) {
      this.#checkEpoch(record);
    }
    const isKnown = this.#open.some(
      ({ producerId, sequence }) =>
        producerId === record.producerId && sequence === record.sequence,
    );
    if (!isKnown || this.#bugs.forgetsSequences === true) {
      this.#open.push(record);
      this.#epochs.set(record.producerId, record.epoch);
    }
  }

  mark({ producerId, epoch, isCommit }: Marker): void {
    const known = this.#epochs.get(producerId) ?? -1;
    if (this.#bugs.takesLateMarkers === true ? epoch < known : epoch <= known) {
      return;
    }
    this.#epochs.set(producerId, epoch);
    const ended = this.#open.filter((record) => record.producerId === producerId);
    this.#open = this.#open.filter((record) => record.producerId !== producerId);
    if (isCommit) {
      this.committed.push(...ended.map(({ value }) => value));
    }
  }

  #checkEpoch({ producerId, epoch }: ModelRecord): void {
    if (epoch < (this.#epochs.get(producerId) ?? -1)) {
      throw new MillraceError("INVALID_PRODUCER_EPOCH");
    }
  }
}
