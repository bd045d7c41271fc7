// A cluster in memory for the unit tests of the producer, the consumer and the admin client. It stands
// in for `ClusterClient`. Each package extends it with a script: its topics and its responses.

import { type ApiName, MillraceError } from "@millrace/protocol";
import {
  type ClientRuntime,
  type Clock,
  crc32c,
  silentDiagnostics,
  silentLogger,
} from "@millrace/runtime";
import {
  type ClusterClient,
  isWorthRetrying,
  type RequestOptions,
  type TopicMetadata,
} from "../index.js";

export const TOPIC_ID = "00000000-0000-4000-8000-000000000001";

const unavailable = (): Promise<never> => Promise.reject(new Error("not in a scripted cluster"));

export const compute: ClientRuntime["compute"] = {
  crc32c,
  codecs: ["none"],
  compress: unavailable,
  decompress: unavailable,
  sha256: unavailable,
  hmacSha256: unavailable,
  pbkdf2Sha256: unavailable,
};

/** Time stands still, and sleepers wake at once. */
const stoppedClock = (): Clock => ({
  nowMs: () => 0,
  monotonicMs: () => 0,
  setTimer: () => ({ cancel: () => {} }),
  sleep: () => Promise.resolve(),
  defer: (callback) => void Promise.resolve().then(callback),
});

/** Returns a runtime without a network, whose random numbers are predictable. */
export function scriptedRuntime(clock: Clock = stoppedClock()): ClientRuntime {
  let draws = 0;
  return {
    clock,
    random: { fill: (target) => target, float: () => 0.5, below: (bound) => draws++ % bound },
    network: { dial: unavailable },
    compute,
    logger: silentLogger,
    diagnostics: silentDiagnostics,
  };
}

export interface Asked {
  readonly target: unknown;
  readonly api: ApiName;
  // biome-ignore lint/suspicious/noExplicitAny: tests look into bodies of every API.
  readonly body: any;
}

export interface Answered {
  readonly body: unknown;
  readonly records?: Uint8Array;
}

export abstract class ScriptedCluster {
  readonly runtime: ClientRuntime;
  readonly requestTimeoutMs = 30_000;
  readonly asked: Asked[] = [];
  readonly refreshed: string[] = [];
  invalidations = 0;
  closed = 0;
  /** The number of times that `retry` repeats an operation. */
  retryLimit = 0;
  /** While set, each request and refresh fails with this error, or is never answered. */
  outage: MillraceError | "silence" | undefined;

  constructor(runtime: ClientRuntime = scriptedRuntime()) {
    this.runtime = runtime;
  }

  /** Returns the topic as the client has it cached. */
  protected abstract describe(name: string): TopicMetadata | undefined;

  protected abstract answer(asked: Asked, options: RequestOptions): Answered | Promise<Answered>;

  /** Looks a topic up in the cluster. A script overrides this to delay or refuse lookups. */
  protected lookUp(name: string): TopicMetadata | undefined | Promise<TopicMetadata | undefined> {
    return this.describe(name);
  }

  readonly metadata = {
    cachedTopic: (name: string) => this.describe(name),
    topic: async (name: string): Promise<TopicMetadata> => {
      const topic = await this.lookUp(name);
      if (topic === undefined) {
        throw new MillraceError("UNKNOWN_TOPIC_OR_PARTITION");
      }
      return topic;
    },
    refresh: async (names: readonly string[] = []): Promise<void> => {
      this.refreshed.push(...names);
      await this.#suffer({});
    },
    invalidate: (): void => {
      this.invalidations++;
    },
    learnLeader: (): void => {},
  };

  request = (async (target, api, body, options = {}) => {
    const asked = { target, api, body };
    this.asked.push(asked);
    const answered = await (this.#suffer(options) ?? this.answer(asked, options));
    return { records: new Uint8Array(0), ...answered };
  }) as ClusterClient["request"];

  retry: ClusterClient["retry"] = async (operation) => {
    for (let attempt = 0; ; attempt++) {
      try {
        return await operation(attempt, 1_000);
      } catch (error) {
        if (!isWorthRetrying(error) || attempt === this.retryLimit) {
          throw error;
        }
      }
    }
  };

  maxFrameBytes = (): undefined => undefined;

  close = async (): Promise<void> => {
    this.closed++;
  };

  /** Returns the failure of a request during an outage. */
  #suffer({ signal, timeoutMs = 30_000 }: RequestOptions): Promise<never> | undefined {
    if (this.outage !== "silence") {
      return this.outage && Promise.reject(this.outage);
    }
    return new Promise((_, reject) => {
      this.runtime.clock.setTimer(timeoutMs, () => reject(new MillraceError("REQUEST_TIMED_OUT")));
      signal?.addEventListener("abort", () => reject(new MillraceError("ABORTED")));
    });
  }
}

/** Returns the metadata of the topic "t", with one partition for each leader. */
export function topicT(
  leaders: readonly { readonly leaderId: number; readonly leaderEpoch: number }[],
  { maxMessageBytes = 1_000_000, topicId = TOPIC_ID } = {},
): TopicMetadata {
  const partitions = leaders.map((leader, partition) => ({
    partition,
    ...leader,
    replicas: [0],
    isr: [0],
  }));
  return { name: "t", topicId, isInternal: false, maxMessageBytes, partitions };
}
