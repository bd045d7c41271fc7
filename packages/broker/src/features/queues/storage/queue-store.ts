// A partition leader's access to the durable state of a queue, which the group's coordinator keeps.
// The store writes one snapshot at a time, so all changes that arrive meanwhile share the next one.

import {
  isMillraceError,
  MillraceError,
  type Offset,
  type RequestOf,
  type ResponseOf,
  queueStateSteps as steps,
  wireErrors,
} from "@millrace/protocol";
import { retry, stallReport } from "@millrace/runtime";
import type { GroupCoordinators } from "../../../coordinators/group-coordinators.js";
import type { InternalTopicServices } from "../../../partitions/internal-topic.js";
import type { Partition } from "../../../partitions/partition.js";
import type { QueuePosition } from "./queue-progress.js";

export interface QueueStoreServices extends InternalTopicServices {
  readonly groups: GroupCoordinators;
}

type Request = RequestOf<"queueState">;
type Stored = ResponseOf<"queueState">;

/**
 * A leader hands out records only for this long after the coordinator has confirmed its claim, and
 * its successor acknowledges nothing for as long. So a deposed leader never hands out a record
 * whose acceptance was answered.
 */
export const LEASE_MS = 2_000;

export interface Snapshot {
  /** With the changed pages. */
  readonly position: QueuePosition;
  onStored(): void;
}

const REQUEST_TIMEOUT_MS = 5_000;

/**
 * Returns the offset from which a stored position knows no record of the log. If the position goes
 * beyond it, the log has lost its end, and new jobs take the offsets of the lost ones.
 * @param position a queue's state, or the leader epoch of a position
 */
export function knownEnd({ wholeLog }: Partition, position: Stored | number): Offset {
  const { endOffset } = wholeLog.endOffsetForEpoch(
    typeof position === "number"
      ? position
      : (position.positionEpoch ?? position.formerLeaderEpoch),
  );
  return endOffset < 0 ? wholeLog.logEndOffset : endOffset;
}

export class QueueStore {
  /** When the last request left whose response showed that the state is still this leader's. */
  confirmedAtMs = Number.NEGATIVE_INFINITY;
  /** The coordinator's last word on whether it takes more parked jobs. */
  arePagesFull = false;
  readonly #services: QueueStoreServices;
  readonly #name: Omit<Request, "step" | "stateEpoch" | "sequence" | "position">;
  #stateEpoch = -1;
  #sequence = 0;
  readonly #precedents: Promise<unknown>[] = [];
  #freeingCount = 0;
  #formerLeaseEndMs = Number.NEGATIVE_INFINITY;
  #failure: MillraceError | undefined;
  #writing: Promise<void> = Promise.resolve();
  /** The write that begins after the current one. */
  #next: Promise<void> | undefined;
  #confirming: Promise<void> | undefined;

  constructor(services: QueueStoreServices, groupId: string, replica: Partition) {
    const { leaderEpoch, partition, topicId } = replica;
    this.#services = services;
    this.#name = { groupId, topicId, partition, leaderEpoch };
  }

  read({ withPages = false } = {}): Promise<Stored> {
    return this.#ask(steps.read, null, withPages);
  }

  /**
   * Makes the state this leader's. A partition without a state gets `start`, unless that is null.
   */
  async claim(start: QueuePosition | null): Promise<Stored> {
    const askedAtMs = this.#nowMs();
    const stored = await this.#ask(steps.claim, start);
    this.#stateEpoch = stored.stateEpoch;
    const isNewLeader =
      stored.formerLeaderEpoch >= 0 && stored.formerLeaderEpoch < this.#name.leaderEpoch;
    if (isNewLeader && this.#services.controller.image.brokers.size > 1) {
      this.#formerLeaseEndMs = this.#nowMs() + LEASE_MS;
    }
    this.confirmedAtMs = askedAtMs;
    return stored;
  }

  /** @throws MillraceError `FENCED_STATE_EPOCH` after a reset, or another leader's claim */
  confirm(): Promise<void> {
    this.#confirming ??= this.#confirm().finally(() => {
      this.#confirming = undefined;
    });
    return this.#confirming;
  }

  /**
   * Resolves when a snapshot that was taken after this call is durable. The store retries while the
   * coordinator is away.
   * @throws MillraceError when the state is no longer this leader's
   */
  write(snapshot: () => Snapshot): Promise<void> {
    this.#next ??= this.#writing.then(() => {
      this.#writing = this.#next as Promise<void>;
      this.#next = undefined;
      return this.#persist(snapshot);
    });
    return this.#next;
  }

  /** Lets the next write wait for work that must be durable before it. That work must not reject. */
  writeAfter(work: Promise<unknown> | undefined): void {
    if (work !== undefined) {
      this.#precedents.push(work);
    }
  }

  /** Runs work that lets retention go on. Meanwhile, writes may use the reserve of a full disk. */
  async freeingSpace<T>(work: () => Promise<T>): Promise<T> {
    this.#freeingCount += 1;
    try {
      return await work();
    } finally {
      this.#freeingCount -= 1;
    }
  }

  /** Resolves when the writes that were asked for so far are durable. */
  whenWritten(): Promise<void> {
    return this.#next ?? this.#writing;
  }

  /** Ends the retries. */
  close(reason: MillraceError): void {
    this.#failure = reason;
  }

  async #confirm(): Promise<void> {
    const askedAtMs = this.#nowMs();
    if ((await this.read()).stateEpoch !== this.#stateEpoch) {
      throw new MillraceError("FENCED_STATE_EPOCH");
    }
    this.confirmedAtMs = Math.max(this.confirmedAtMs, askedAtMs);
  }

  async #persist(snapshot: () => Snapshot): Promise<void> {
    if (this.#precedents.length > 0) {
      await Promise.all(this.#precedents.splice(0));
    }
    const { clock, stalls } = this.#services.runtime;
    const work = { operation: "storing a queue's state", subject: this.#name.groupId };
    const isStored = await retry(
      {
        clock,
        pause: 100,
        report: stallReport(stalls, work),
        isOver: () => this.#failure !== undefined,
        isRetriable: (error) =>
          isMillraceError(error) && error.retriable && error.code !== "FENCED_STATE_EPOCH",
      },
      async () => {
        const askedAtMs = this.#nowMs();
        this.#sequence += 1;
        const { onStored, position } = snapshot();
        await this.#ask(steps.write, position);
        onStored();
        this.confirmedAtMs = Math.max(this.confirmedAtMs, askedAtMs);
        return true;
      },
    );
    if (isStored === undefined) {
      throw this.#failure;
    }
    if (this.#nowMs() < this.#formerLeaseEndMs) {
      await clock.sleep(this.#formerLeaseEndMs - this.#nowMs());
    }
  }

  async #ask(step: number, position: QueuePosition | null, withPages = false): Promise<Stored> {
    const { groups, nodes } = this.#services;
    const { groupId } = this.#name;
    const epochs = { stateEpoch: this.#stateEpoch, sequence: this.#sequence };
    const freesSpace = this.#freeingCount > 0;
    const request = { ...this.#name, ...epochs, step, position, withPages, freesSpace };
    const nodeId = await groups.locate(groupId);
    try {
      const options = { channel: "control", timeoutMs: REQUEST_TIMEOUT_MS } as const;
      const { body } = await nodes.request(nodeId, "queueState", request, options);
      this.arePagesFull = body.arePagesFull === true;
      return body;
    } catch (cause) {
      throw isMillraceError(cause) && cause.code in wireErrors
        ? cause
        : new MillraceError("COORDINATOR_NOT_AVAILABLE", String(cause), { cause });
    }
  }

  #nowMs(): number {
    return this.#services.runtime.clock.monotonicMs();
  }
}
