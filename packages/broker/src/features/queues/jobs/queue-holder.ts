// A worker of a queue, as one of its connections to this broker sees it. A holder owns the locks of
// the jobs that the worker is running.
//
// A holder gets no more jobs when its connection closes, or when the worker turns up on a newer one.
// Its locks end at once, unless the worker claims locks: then they stay for a grace period, in which
// the worker can reconnect and move them to its new holder.
//
// Three fields are about *suspects*. A suspect is a job whose deliveries have repeatedly ended without
// an outcome, so it may be what crashes the workers. It must run alone, because the next crash then
// shows whether it is the cause, and interrupts no healthy job.

/** The part of a queue that its holders need. */
export interface HeldQueue {
  /** Releases the holder's locks. */
  detach(holder: QueueHolder): void;
  hasLocksOf(holder: QueueHolder): boolean;
}

export class QueueHolder {
  readonly groupId: string;
  readonly memberId: string;
  /**
   * Kafka's clients write no dead letters, so a record that they release too often is dropped. They
   * also skip the records of a batch that they have not locked.
   */
  readonly isKafkaClient: boolean;
  /** The queues that it has used, each with the time of the first use, by the monotonic clock. */
  readonly queues = new Map<HeldQueue, number>();
  /** Counts its fetches. A fetch that is not the newest stops waiting. */
  fetchCount = 0;
  /** The monotonic time at which the worker last asked for the end of its fetch. */
  endAskedAtMs: number = Number.NEGATIVE_INFINITY;
  /** Ends its fetch that waits for a job. */
  endWait: (() => void) | undefined;
  /**
   * The last job that it got was a suspect. `QueueDelivery` then adds no other job to the response,
   * and gives a Kafka client none until it has finished the suspect.
   */
  tookSuspect = false;
  /** The worker cannot run a job alone at the moment, so its current fetch passes over suspects. */
  skipsSuspects = false;
  /**
   * The worker renews a suspect's lock before it calls the handler. A crash before that renewal is
   * then not blamed on the job. Each fetch sets this.
   */
  confirmsSuspects = false;
  /**
   * The worker reconnects after a broken connection, and claims its locks again. It is false for
   * Kafka's clients.
   */
  claimsLocks = false;
  /** The worker's client id and address, for people who look at its jobs. */
  worker: string | undefined;
  /** Its connection, which knows when the worker last reported a download in progress. */
  connection: { readonly receiptAgeMs?: number } | undefined;
  #isClosed = false;

  constructor(
    { groupId, memberId }: Pick<QueueHolder, "groupId" | "memberId">,
    isKafkaClient: boolean,
  ) {
    this.groupId = groupId;
    this.memberId = memberId;
    this.isKafkaClient = isKafkaClient;
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  get hasLocks(): boolean {
    return [...this.queues.keys()].some((queue) => queue.hasLocksOf(this));
  }

  endFetch(): void {
    this.fetchCount += 1;
    this.endWait?.();
  }

  /** Hands out nothing more, but keeps the locks. */
  disconnect(): void {
    this.#isClosed = true;
    this.endFetch();
  }

  close(): void {
    this.disconnect();
    for (const queue of [...this.queues.keys()]) {
      queue.detach(this);
    }
  }
}
