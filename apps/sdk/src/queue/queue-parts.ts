// The parts that all definitions with one name share on a client.

import type { Admin, CallOptions, JobQuery } from "@millrace/client-admin";
import { stopReasons } from "@millrace/client-consumer";
import type { ClusterClient } from "@millrace/client-core";
import { GRACE_MS, withIdleTimeouts } from "@millrace/client-core";
import type { Producer, ProducerOptions } from "@millrace/client-producer";
import { isMillraceError, MillraceError, wakesQueueOf } from "@millrace/protocol";
import type { PendingWork } from "../pending-work.js";
import { LocalWorkers } from "./local-workers.js";
import { defineQueue, type QueueDefinition } from "./queue-definition.js";
import { ResultWaits } from "./result-waits.js";
import { QueueRuns, type StepsClient, type WakeJob } from "./steps/queue-runs.js";

/** The time for one step of a look-up, as for an admin client. */
const LOOKUP_IDLE_TIMEOUT_MS = 30_000;
/** The silence that ends an attempt to write a result. The worker tries again, and logs why it has to. */
const RESULT_ATTEMPT_MS = 10_000;

export interface QueueHost {
  readonly cluster: ClusterClient;
  readonly lookUps: PendingWork;
  admin(): Admin;
  producer(options?: ProducerOptions): Producer;
  steps(): StepsClient;
}

export class QueueParts {
  readonly cluster: ClusterClient;
  readonly lookUps: PendingWork;
  readonly admin: Admin;
  readonly producer: Producer;
  readonly workers: LocalWorkers;
  readonly #name: string;
  readonly #host: QueueHost;
  readonly #warned = new Set<string>();
  #resultProducer: Producer | undefined;
  #resultWaits: ResultWaits | undefined;
  #runs: QueueRuns | undefined;
  #wakeDefinition: QueueDefinition<WakeJob> | undefined;

  constructor(name: string, host: QueueHost) {
    this.#name = name;
    this.#host = host;
    this.cluster = host.cluster;
    this.lookUps = host.lookUps;
    this.workers = new LocalWorkers(host.cluster.runtime.clock);
    this.admin = host.admin();
    this.producer = host.producer();
  }

  /** Results have a producer of their own, so that they never wait behind new jobs. */
  get resultProducer(): Producer {
    this.#resultProducer ??= this.#host.producer(
      withIdleTimeouts({
        requestTimeoutMs: RESULT_ATTEMPT_MS / 2,
        deliveryTimeoutMs: RESULT_ATTEMPT_MS,
        compressToFit: true,
      }),
    );
    return this.#resultProducer;
  }

  get resultWaits(): ResultWaits {
    this.#resultWaits ??= new ResultWaits(this.#name, this.cluster);
    return this.#resultWaits;
  }

  get runs(): QueueRuns {
    this.#runs ??= new QueueRuns(this.#host.steps(), this.#name);
    return this.#runs;
  }

  get wakeDefinition(): QueueDefinition<WakeJob> {
    this.#wakeDefinition ??= defineQueue<WakeJob, WakeJob>(wakesQueueOf(this.#name));
    return this.#wakeDefinition;
  }

  queryOf(options: CallOptions): JobQuery {
    return {
      context: { client: this.cluster, timeoutMs: LOOKUP_IDLE_TIMEOUT_MS, isIdleTimeout: true },
      groupId: this.#name,
      options,
    };
  }

  /** Logs a warning, unless it has been logged for this queue. */
  warnOnce(message: string): void {
    if (!this.#warned.has(message)) {
      this.#warned.add(message);
      this.cluster.runtime.logger.warn({ queue: this.#name }, message);
    }
  }

  /** Ends the waits for jobs that only this client's closed workers would have run. Never rejects. */
  async endWaitsForClosedWorkers(closingSinceMs: number): Promise<void> {
    const waits = this.#resultWaits;
    const running = this.workers.lastJobIds(closingSinceMs);
    if (waits !== undefined && running !== undefined && !(await this.#mayHaveOtherWorkers())) {
      waits.endAllBut(running, stopReasons.awaitedWorkerClosed(this.#name));
    }
  }

  /** A closing reader asks again after `GRACE_MS`, so only a refusal counts as "none". */
  async #mayHaveOtherWorkers(): Promise<boolean> {
    try {
      const { members } = await this.admin.describeGroup(this.#name, { timeoutMs: GRACE_MS });
      return members.some(({ memberId }) => !this.workers.hasMember(memberId));
    } catch (error) {
      return isMillraceError(error) && new MillraceError(error.code).retriable;
    }
  }

  /** Ends the waits for results. The client closes the producers and the admin client itself. */
  close(): Promise<void> {
    this.#resultWaits?.close();
    return Promise.resolve();
  }
}
