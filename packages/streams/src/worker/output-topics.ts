// Checks each output record against its topic before it joins a transaction. The brokers would
// refuse the whole transaction, and not name the input that caused it.

import { Admin, type TopicDescription } from "@millrace/client-admin";
import type { ClusterClient } from "@millrace/client-core";
import { isOversized, oversizeProblem, type TakenRecord, TO_FIT } from "@millrace/client-producer";
import { MillraceError } from "@millrace/protocol";
import type { AbortSignalLike } from "@millrace/runtime";
import type { SizeTrial, SizeTrials } from "../task/size-trials.js";
import { persist } from "./persist.js";

/** A refusal rests on a description that is at most this old, because topics change. */
const FRESH_MS = 1_000;

interface Rules {
  readonly name: string;
  readonly maxMessageBytes: number;
  readonly partitionCount: number;
  readonly requiresKey: boolean;
  /** The limits of a timestamp around the broker's clock; infinite if the broker sets it. */
  readonly afterMaxMs: number;
  readonly beforeMaxMs: number;
}

export interface OutputTopicsOptions {
  readonly client: ClusterClient;
  /** The topics that were described at the start. */
  readonly known: Iterable<TopicDescription>;
  readonly signal: AbortSignalLike;
  /** Runs after a lookup or a compression, so that the tasks that wait for it continue. */
  onDescribed(): void;
}

export class OutputTopics {
  readonly #options: OutputTopicsOptions;
  readonly #rules = new Map<string, Rules>();
  readonly #describing = new Set<string>();
  /** The recent lookups, each with its error if it failed. */
  readonly #fresh = new Map<string, { readonly error?: unknown }>();

  constructor(options: OutputTopicsOptions) {
    this.#options = options;
    for (const topic of options.known) {
      this.#rules.set(topic.name, rulesOf(topic));
    }
  }

  /**
   * Returns false while the record's topic is being described, or the record is being compressed.
   * @throws MillraceError why the topic cannot take the record
   */
  check(record: TakenRecord, trials: SizeTrials): boolean {
    const rules = this.#rules.get(record.topic);
    const trial =
      rules !== undefined && isOversized(record, rules)
        ? trials.next(record, rules.maxMessageBytes, () => this.#compress(record, rules))
        : undefined;
    if (trial?.isDone === false) {
      return false;
    }
    const nowMs = this.#options.client.runtime.clock.nowMs();
    const problem =
      rules && (trial?.problem ?? problemOf(record, rules) ?? timeProblemOf(record, nowMs, rules));
    if (rules !== undefined && problem === undefined) {
      return true;
    }
    const fresh = this.#fresh.get(record.topic);
    if (fresh !== undefined) {
      throw problem ?? fresh.error;
    }
    if (!this.#describing.has(record.topic)) {
      void this.#describe(record.topic);
    }
    return false;
  }

  #compress(record: TakenRecord, rules: Rules): SizeTrial {
    const { client, onDescribed } = this.#options;
    const trial: SizeTrial = { isDone: false, problem: undefined };
    const end = (problem: unknown): void => {
      Object.assign(trial, { isDone: true, problem });
      onDescribed();
    };
    oversizeProblem(record, rules, TO_FIT, client.runtime.compute).then(end, end);
    return trial;
  }

  async #describe(name: string): Promise<void> {
    const { client, onDescribed, signal } = this.#options;
    const { runtime } = client;
    this.#describing.add(name);
    try {
      const topic = await persist(
        runtime,
        { operation: `describing ${name}`, signal },
        async () => {
          // A broker that creates topics on demand does so for this request.
          await client.metadata.topic(name, { signal });
          return await new Admin({ client }).describeTopic(name, { signal });
        },
      );
      this.#rules.set(name, rulesOf(topic));
      this.#fresh.set(name, {});
    } catch (error) {
      if (signal.aborted || client.isClosed) {
        return;
      }
      this.#rules.delete(name);
      this.#fresh.set(name, { error });
    }
    this.#describing.delete(name);
    onDescribed();
    await runtime.clock.sleep(FRESH_MS, signal).catch(() => undefined);
    this.#fresh.delete(name);
  }
}

function rulesOf({ config, name, partitions }: TopicDescription): Rules {
  const setting = (key: string) => config.find((entry) => entry.key === key)?.value;
  const limit = (key: string): number => Number(setting(key) ?? Number.POSITIVE_INFINITY);
  const timeLimit = (side: "after" | "before"): number =>
    setting("message.timestamp.type") === "LogAppendTime"
      ? Number.POSITIVE_INFINITY
      : limit(`message.timestamp.${side}.max.ms`);
  return {
    afterMaxMs: timeLimit("after"),
    beforeMaxMs: timeLimit("before"),
    name,
    maxMessageBytes: Math.min(limit("max.message.bytes"), limit("segment.bytes")),
    partitionCount: partitions.length,
    requiresKey: setting("cleanup.policy")?.includes("compact") === true,
  };
}

function problemOf(record: TakenRecord, rules: Rules): MillraceError | undefined {
  const { key, partition = 0, topic } = record;
  const { partitionCount, requiresKey } = rules;
  if (partition >= partitionCount) {
    const message = `a record names partition ${partition} of ${topic}; choose one from 0 to ${partitionCount - 1}`;
    return new MillraceError("INVALID_RECORD", message, { fatal: false });
  }
  if (key === null && requiresKey) {
    const message = `a record for ${topic} needs a key, because the topic is compacted`;
    return new MillraceError("INVALID_RECORD", message, { fatal: false });
  }
  return undefined;
}

function timeProblemOf(
  { timestamp, topic }: TakenRecord,
  nowMs: number,
  { afterMaxMs, beforeMaxMs }: Rules,
): MillraceError | undefined {
  if (timestamp - nowMs <= afterMaxMs && nowMs - timestamp <= beforeMaxMs) {
    return undefined;
  }
  const key = `message.timestamp.${timestamp > nowMs ? "after" : "before"}.max.ms`;
  const message = `a record for ${topic} has the event time ${timestamp}, which is further from now than its ${key} allows`;
  return new MillraceError("INVALID_TIMESTAMP", message, { fatal: false });
}
