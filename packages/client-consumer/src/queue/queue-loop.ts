// A `for await` loop over a queue. It holds one record at a time, and accepts it when the next one
// is requested.

import { AbortSource, onAbort } from "@millrace/client-core";
import { queueActions } from "@millrace/protocol";
import type { AbortSignalLike } from "@millrace/runtime";
import type { JobSink } from "./queue-fetcher.js";
import type { Job, QueueRecord } from "./queue-record.js";
import { type QueueContext, reportJob } from "./queue-run.js";

export class QueueLoop implements JobSink {
  readonly #context: QueueContext;
  /** Ends the wait for a job; defined while the loop waits. */
  #receive: ((job: Job | undefined) => void) | undefined;
  #failure: { readonly error: unknown } | undefined;
  readonly #end = new AbortSource();
  #bodyEnded: Promise<void> = Promise.resolve();
  #onBodyEnded: (() => void) | undefined;

  constructor(context: QueueContext) {
    this.#context = context;
  }

  /** Resolves when the loop's body has no record, or the outcome of its record is chosen. */
  get bodyEnded(): Promise<void> {
    return this.#bodyEnded;
  }

  get free(): number {
    return this.#receive === undefined ? 0 : 1;
  }

  begin(job: Job | undefined): void {
    const receive = this.#receive;
    this.#receive = undefined;
    if (job !== undefined) {
      this.#bodyEnded = new Promise((resolve) => {
        this.#onBodyEnded = resolve;
      });
      job.turns = this.#context.supervisor.slicer;
      job.judge = ([failure]) => {
        const { error, kind } = failure ?? {};
        if (kind === "rejected" && error !== undefined) {
          reportJob(this.#context, job, error, { kind: "dead", cause: error });
        }
        return kind === "rejected" ? queueActions.reject : queueActions.release;
      };
    }
    receive?.(job);
  }

  fail(error: unknown): void {
    this.#failure ??= { error };
    this.end();
  }

  end(): void {
    this.#end.abort("the loop has ended");
    this.begin(undefined);
  }

  async *records(
    signal: AbortSignalLike | undefined,
  ): AsyncGenerator<QueueRecord, void, undefined> {
    const { expiry, fetcher, supervisor } = this.#context;
    const stopListening = onAbort(signal, () => this.end());
    let job: Job | undefined;
    try {
      fetcher.start(this);
      while (!this.#end.signal.aborted && signal?.aborted !== true) {
        job = await new Promise<Job | undefined>((resolve) => {
          this.#receive = resolve;
          fetcher.wake();
        });
        if (job !== undefined && expiry?.isInDoubt(job.record) === true) {
          await expiry.whenTimeIsKnown(this.#end.signal);
          if (this.#end.signal.aborted || job.isLost) {
            job.giveBack();
            job = undefined;
          }
        }
        if (job !== undefined && expiry?.hasExpired(job.record) === true) {
          expiry.report(job.record);
          job.settle(queueActions.reject);
        } else if (job !== undefined) {
          supervisor.work.beginBody();
          yield job.record;
          supervisor.work.endBody();
          job.settle(queueActions.accept);
        }
        this.#onBodyEnded?.();
      }
    } finally {
      // A loop that is left by `break` or by an error has not finished its record.
      job?.settle(queueActions.release);
      this.#onBodyEnded?.();
      stopListening();
      await fetcher.stop();
    }
    if (this.#failure !== undefined) {
      throw this.#failure.error;
    }
  }
}
