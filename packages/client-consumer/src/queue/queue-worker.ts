// The inside of a queue's consumer: connects the membership, the fetcher and the locks with a run
// or a loop, and closes them in order.

import type { Duration } from "@millrace/client-core";
import { readOptions } from "@millrace/client-core";
import { warnerOf } from "@millrace/client-core/internal";
import { MillraceError } from "@millrace/protocol";
import { EventListeners } from "../event-listeners.js";
import { Expiry } from "../expiry.js";
import {
  type ConsumerHealth,
  fetching,
  type PartitionActivity,
  paused,
  stalled,
  summarize,
} from "../partitions/consumer-health.js";
import type { FetchHealth } from "../partitions/contact.js";
import { MissingTopics } from "../partitions/missing-topics.js";
import { deadlineOf, lastRequests, settled } from "../processing/run-end.js";
import type { RunOptions } from "../processing/run-options.js";
import { Readiness } from "../readiness.js";
import { type IterationOptions, signalOption } from "../reading/delivery.js";
import { QueueFetcher } from "./queue-fetcher.js";
import { groupBy, QueueLink } from "./queue-link.js";
import { QueueLocks } from "./queue-locks.js";
import { QueueLoop } from "./queue-loop.js";
import { QueueMember } from "./queue-member.js";
import { type QueueConsumerConstructorOptions, readQueueOptions } from "./queue-options.js";
import type { QueueRecord } from "./queue-record.js";
import { type QueueContext, type QueueHandler, QueueRun } from "./queue-run.js";

const loopHints = { until: "a queue has no position, so its loop ends by a signal only" };

export class QueueWorker {
  /** The public object. A client closes its consumers through weak references to these. */
  readonly owner: object;
  readonly context: QueueContext;
  readonly #locks: QueueLocks;
  readonly #member: QueueMember;
  readonly #missing: MissingTopics;
  readonly #joined: Readiness;
  #reader: QueueRun | QueueLoop | undefined;
  #running: Promise<void> | undefined;
  #hasStarted = false;
  #hasJoined = false;
  #fatal: MillraceError | undefined;
  #closing: Promise<void> | undefined;

  /** @throws MillraceError `INVALID_CONFIG_VALUE` */
  constructor(options: QueueConsumerConstructorOptions<Duration>, owner: object) {
    const config = readQueueOptions(options);
    const link = new QueueLink(options.client, config);
    const { runtime } = link.client;
    this.owner = owner;
    this.#locks = new QueueLocks(link);
    const fetcher = new QueueFetcher(link, this.#locks);
    const events = new EventListeners(runtime, () => this.health());
    const expiry = new Expiry(link.client, (record) => events.tell("expired", record));
    this.context = {
      link,
      fetcher,
      events,
      expiry: config.onExpired === "skip" ? expiry : undefined,
    };
    this.#joined = new Readiness({ clock: runtime.clock, isReady: () => this.#hasJoined });
    this.#missing = new MissingTopics(link.client, config.groupId, (error) =>
      events.tell("topicDeleted", error),
    );
    this.#member = new QueueMember(link, {
      onPlaces: (places) => {
        this.#hasJoined = true;
        this.#missing.update(
          config.topics,
          places.map(({ topic }) => topic),
        );
        fetcher.places = places;
        fetcher.wake();
        this.#joined.settle();
      },
      onFatal: (error) => {
        this.#fatal = error;
        this.#joined.fail(error);
        this.#reader?.fail(error);
      },
    });
  }

  async run(handler: QueueHandler, options: RunOptions<Duration>): Promise<void> {
    const run = new QueueRun(this.context, handler, options);
    if (this.#begin(run)) {
      this.#running = run.execute().finally(() => this.#end());
      await this.#running;
    }
  }

  async *records(options: IterationOptions): AsyncGenerator<QueueRecord, void, undefined> {
    const warn = warnerOf(this.context.link.client.runtime.logger);
    const { signal } = readOptions(options, { signal: signalOption }, loopHints, warn);
    const loop = new QueueLoop(this.context);
    if (this.#begin(loop)) {
      try {
        yield* loop.records(signal);
      } finally {
        await this.#end();
      }
    }
  }

  async ready(): Promise<void> {
    const { fetcher, link } = this.context;
    this.#start();
    await this.#joined.wait();
    await link.client.retry(
      () => (this.#closing ? Promise.reject(new MillraceError("CLOSED")) : fetcher.open()),
      { operation: "opening a queue" },
    );
  }

  health(): ConsumerHealth {
    const { fetcher, link } = this.context;
    const { nowMs } = link;
    const activityOf = (health: FetchHealth | undefined): PartitionActivity => {
      const trouble = this.#fatal ? { error: this.#fatal, forMs: 0 } : health?.trouble(nowMs);
      if (this.#closing !== undefined) {
        return paused("closed");
      }
      if (fetcher.isPaused && this.#fatal === undefined) {
        return paused("user");
      }
      if (trouble !== undefined) {
        return stalled(trouble);
      }
      if (this.#reader === undefined) {
        return paused("no-loop");
      }
      return this.#hasJoined ? fetching : paused("joining");
    };
    if (!this.#hasJoined) {
      const activity = activityOf(this.#member.health);
      return summarize(
        link.config.topics.map((topic) => ({ topic, partition: null, ...activity })),
      );
    }
    const jobs = groupBy(this.#locks.held, ({ place }) => place);
    const partitions = fetcher.places.map((place) => {
      // The jobs are in the order in which they began.
      const sinceMs = jobs.get(place)?.[0]?.startedAtMs;
      return {
        topic: place.topic,
        partition: place.partition,
        ...activityOf(fetcher.troubles.get(place)?.health),
        ...(sinceMs !== undefined && { busyMs: Math.round(nowMs - sinceMs) }),
      };
    });
    return summarize(this.#closing === undefined ? this.#missing.addTo(partitions) : partitions);
  }

  close(timeoutMs: number | undefined): Promise<void> {
    this.#closing ??= this.#close(timeoutMs);
    return this.#closing;
  }

  async #close(timeoutMs: number | undefined): Promise<void> {
    const { events, expiry, fetcher, link } = this.context;
    const reader = this.#reader;
    const deadlineMs = deadlineOf(link.client.runtime, timeoutMs);
    this.#joined.close();
    events.close();
    reader?.end();
    await settled(this.#running ?? this.#locks.whenSent(), link.client.runtime, timeoutMs);
    this.#locks.close();
    if (reader instanceof QueueRun) {
      reader.abandon();
    }
    const left = fetcher.nodeIds.map((nodeId) => this.#locks.tell(nodeId, { isLeaving: true }));
    const requests = Promise.all([...left, this.#member.leave(), expiry?.reports.flush()]);
    await lastRequests(requests, link.client.runtime, deadlineMs);
    link.close();
  }

  #start(): void {
    if (!this.#hasStarted && this.#closing === undefined) {
      this.#hasStarted = true;
      void this.#member.run();
    }
  }

  /** Returns false if the consumer is closed. */
  #begin(reader: QueueRun | QueueLoop): boolean {
    if (this.#fatal !== undefined) {
      throw this.#fatal;
    }
    if (this.#reader !== undefined) {
      const message =
        "the consumer has a run or a loop already; end it, or create another consumer";
      throw new MillraceError("INVALID_ARGUMENT", message, { fatal: false });
    }
    this.#start();
    this.#reader = this.#closing === undefined ? reader : undefined;
    return this.#reader !== undefined;
  }

  async #end(): Promise<void> {
    await this.#locks.whenSent();
    this.#reader = undefined;
    this.#running = undefined;
  }
}
