// The one object that producers, consumers and admins stand on: it sends a request to the right
// node over a connection that is made when needed, knows the topics, and repeats what may be
// repeated. It does no I/O until it is asked for something.

import {
  type ApiName,
  isMillraceError,
  MillraceError,
  type NodeId,
  type RequestOf,
  type ResponseOf,
  reasonOf,
} from "@millrace/protocol";
import type { AbortSignalLike, ClientRuntime, DiagnosticsChannel } from "@millrace/runtime";
import { settlesWithin } from "@millrace/runtime";
import { AbortSource, abortedError, linkSignals, throwIfAborted } from "./abort.js";
import { ScramLogin } from "./auth/scram.js";
import { TokenLogin } from "./auth/token-login.js";
import { Backoff } from "./backoff.js";
import {
  type ClusterClientConfig,
  type ClusterClientOptions,
  parseClusterClientOptions,
} from "./cluster-client-options.js";
import { parseBootstrap } from "./connection/bootstrap.js";
import { ClusterIdentity } from "./connection/cluster-identity.js";
import { ConnectionPool } from "./connection/connection-pool.js";
import { CorrelationIds } from "./connection/correlation.js";
import { DialAddresses } from "./connection/dial-addresses.js";
import type { IdlePolls } from "./connection/idle-polls.js";
import { AllFailed, inTurn } from "./connection/in-turn.js";
import { shuffled } from "./connection/node-search.js";
import { openRequest } from "./connection/open-request.js";
import type { PendingRequest } from "./connection/pending-request.js";
import { IdleTimer, isIdleTimeout } from "./idle-timeout.js";
import { BrokerClock } from "./metadata/broker-clock.js";
import { MetadataCache } from "./metadata/metadata-cache.js";
import type { Answer, RequestOptions, Target } from "./request.js";
import { isWorthRetrying, type RetryOptions } from "./retry.js";
import { logRetry } from "./retry-log.js";

/** After this time, a node that was unreachable is dialed at its last known address. */
const ADDRESS_WAIT_MS = 1_000;

export class ClusterClient {
  readonly runtime: ClientRuntime;
  readonly metadata: MetadataCache;
  /** @internal Whether `requestTimeoutMs` is the default, which limits only silence. */
  readonly hasIdleTimeout?: boolean;
  /** @internal */
  readonly idlePolls?: IdlePolls;
  /** @internal */
  readonly brokerClock?: BrokerClock;
  readonly #config: ClusterClientConfig;
  readonly #bootstrapUrls: readonly string[];
  readonly #addresses: DialAddresses;
  readonly #identity = new ClusterIdentity();
  readonly #backoff: Backoff;
  readonly #pool: ConnectionPool;
  readonly #correlationIds = new CorrelationIds();
  /** Nodes that could not be reached at their addresses in the metadata. */
  readonly #suspects = new Set<NodeId>();
  readonly #closing = new AbortSource();
  readonly #channel: DiagnosticsChannel;
  #closed: Promise<void> | undefined;

  /** @throws MillraceError `INVALID_ARGUMENT`, `INVALID_CONFIG_VALUE` */
  constructor(options: ClusterClientOptions) {
    this.#config = parseClusterClientOptions(options);
    this.hasIdleTimeout = isIdleTimeout(options, "requestTimeoutMs");
    const { bootstrap, runtime } = this.#config;
    this.runtime = runtime;
    this.#channel = runtime.diagnostics.channel("millrace:request");
    this.#bootstrapUrls = parseBootstrap(bootstrap);
    this.#addresses = new DialAddresses(this.#bootstrapUrls);
    this.#backoff = new Backoff({
      initialMs: this.#config.retryBackoffMs,
      maxMs: this.#config.retryBackoffMaxMs,
      random: runtime.random,
    });
    this.metadata = new MetadataCache({
      clock: runtime.clock,
      logger: runtime.logger,
      maxAgeMs: this.#config.metadataMaxAgeMs,
      fetch: (names) => this.#fetchMetadata(names),
    });
    const { auth } = this.#config;
    const login =
      auth &&
      ("token" in auth
        ? new TokenLogin(auth, runtime, this.#closing.signal)
        : new ScramLogin(auth, runtime));
    this.#pool = new ConnectionPool({
      settings: {
        identity: this.#identity,
        live: new Set(),
        authenticate: login && ((step, peer) => login.run(step, peer)),
        // Last, here and wherever many clients have such an object: else V8 gives each a shape of
        // its own.
        ...this.#config,
      },
      backoff: this.#backoff,
      pingIds: this.#correlationIds,
      hasOtherNodes: () => this.metadata.brokers.length > 1,
      closing: this.#closing.signal,
      bootstrapUrls: () => this.#knownUrls(),
      resolveUrl: (nodeId) => this.#resolveUrl(nodeId),
      knowsAddress: (nodeId) => this.#urlOf(nodeId) !== undefined,
      onUnreachable: (nodeId) => this.#onUnreachable(nodeId),
      onSilent: (nodeId) => void this.#onSilent(nodeId),
    });
    this.idlePolls = this.#pool.idlePolls;
    this.brokerClock = new BrokerClock({
      clock: this.runtime.clock,
      closing: this.#closing.signal,
      refresh: () => this.metadata.refresh([]),
    });
  }

  get isClosed(): boolean {
    return this.#closed !== undefined;
  }

  /** null until a node has answered. */
  get clusterId(): string | null {
    return this.#identity.clusterId;
  }

  /** Default of a request's `timeoutMs`. */
  get requestTimeoutMs(): number {
    return this.#config.requestTimeoutMs;
  }

  /** Largest request frame that the node takes; `undefined` while no connection to it is open. */
  maxFrameBytes(nodeId: NodeId): number | undefined {
    return this.#pool.maxFrameBytes(nodeId);
  }

  /**
   * ONE attempt. Waits for a connection and for the broker's credits, within `timeoutMs`.
   * @throws MillraceError `CONNECTION_FAILED` (never sent), `NETWORK_EXCEPTION` (the connection
   *   broke: outcome unknown), `REQUEST_TIMED_OUT` (sent; outcome unknown), `ABORTED`, `CLOSED`,
   *   `PROTOCOL_VIOLATION`, `BROKER_OVERLOADED`, or the error the broker answered with.
   */
  request<Name extends ApiName>(
    target: Target,
    api: Name,
    body: RequestOf<Name>,
    options: RequestOptions = {},
  ): Promise<Answer<Name>> {
    return openRequest(api, body, options, {
      clock: this.runtime.clock,
      correlationIds: this.#correlationIds,
      closing: this.#closing.signal,
      timeoutMs: options.timeoutMs ?? this.#config.requestTimeoutMs,
      isIdleTimeout:
        options.isIdleTimeout ?? (options.timeoutMs === undefined && this.hasIdleTimeout),
      send: (request) => this.#route(target, request),
      onSettled: this.#channel.hasSubscribers
        ? (request, error) => this.#publish(request, target, error)
        : undefined,
    });
  }

  /**
   * Repeats `operation` while it fails with errors that are worth repeating, with a backoff
   * between, and refreshes the metadata where the error asks for it. `operation` gets the number of
   * the attempt (0, 1, ...) and the time that is left (`Infinity` without `timeoutMs`).
   * @throws the last error when it is not worth repeating or the time is over; MillraceError
   *   `ABORTED`, `CLOSED`.
   */
  retry<T>(
    operation: (attempt: number, remainingMs: number) => Promise<T>,
    options: RetryOptions = {},
  ): Promise<T> {
    const { clock } = this.runtime;
    if (options.isIdleTimeout && options.timeoutMs !== undefined) {
      const timer = new IdleTimer(clock, options.timeoutMs);
      return this.#retry(operation, options, () => timer.remainingMs).finally(() => timer.cancel());
    }
    const deadlineMs = clock.monotonicMs() + (options.timeoutMs ?? Number.POSITIVE_INFINITY);
    return this.#retry(operation, options, () => deadlineMs - clock.monotonicMs());
  }

  async #retry<T>(
    operation: (attempt: number, remainingMs: number) => Promise<T>,
    options: RetryOptions,
    remainingMs: () => number,
  ): Promise<T> {
    const { clock } = this.runtime;
    const startMs = clock.monotonicMs();
    for (let attempt = 0; ; attempt++) {
      throwIfAborted(this.#closing.signal);
      throwIfAborted(options.signal);
      try {
        return await operation(attempt, remainingMs());
      } catch (error) {
        const delayMs = this.#backoff.delayMs(attempt);
        if (!isWorthRetrying(error) || delayMs >= remainingMs()) {
          throw error;
        }
        const work = { operation: options.operation ?? "a request" };
        logRetry(this.runtime, work, { error, forMs: clock.monotonicMs() - startMs });
        await this.#pause(delayMs, options.signal);
        const timeoutMs = Math.max(0, remainingMs());
        await this.#refreshAfter(error, options.signal, timeoutMs);
        if (remainingMs() <= 0) {
          throw error;
        }
      }
    }
  }

  /**
   * Rejects what is pending with `CLOSED` and resolves when every connection is gone. Idempotent.
   */
  close(): Promise<void> {
    this.#closed ??= this.#close();
    return this.#closed;
  }

  async #close(): Promise<void> {
    const error = new MillraceError("CLOSED");
    this.#closing.abort(error);
    this.metadata.close();
    await this.#pool.close(error);
  }

  #route(target: Target, request: PendingRequest): void {
    if (target === "any") {
      // A broker that the metadata omits has been replaced, and its own metadata may be outdated.
      const isFirst = this.metadata.brokers.length === 0;
      this.#pool.toAny(request, (nodeId) => isFirst || this.#urlOf(nodeId) !== undefined);
    } else if (target === "controller") {
      this.#controllerId()
        .then((nodeId) => {
          throwIfAborted(this.#closing.signal);
          this.#pool.toNode(nodeId, request);
        })
        .catch((error: unknown) => request.fail(error));
    } else {
      this.#pool.toNode(target.nodeId, request);
    }
  }

  #publish(request: PendingRequest, target: Target, error: unknown): void {
    this.#channel.publish({
      api: request.api,
      target: typeof target === "string" ? target : target.nodeId,
      channel: request.channel,
      requestBytes: request.sizeBytes,
      durationMs: this.runtime.clock.monotonicMs() - request.startedAtMs,
      error,
    });
  }

  async #controllerId(): Promise<NodeId> {
    if (this.metadata.controllerId < 0) {
      await this.metadata.refresh([]);
    }
    const { controllerId } = this.metadata;
    if (controllerId < 0) {
      throw new MillraceError(
        "BROKER_NOT_AVAILABLE",
        "the cluster has no controller at the moment",
      );
    }
    return controllerId;
  }

  async #fetchMetadata(names: readonly string[]): Promise<ResponseOf<"metadata">> {
    const asked = new Set<NodeId | "any">();
    const ask =
      (node: NodeId | "any") =>
      async (signal: AbortSignalLike): Promise<ResponseOf<"metadata">> => {
        const target = node === "any" ? node : { nodeId: node };
        const request = { topics: names, topicIds: [] };
        const read = this.brokerClock?.startReading();
        asked.add(node);
        const { body } = await this.request(target, "metadata", request, { signal }).finally(() =>
          asked.delete(node),
        );
        this.#identity.check(body.clusterId, "a broker's metadata");
        read?.(body.timeMs);
        return body;
      };
    // A broker that was down may be back, while the request to another one waits for its timeout.
    const spares = (): ReturnType<typeof ask>[] => {
      const nodeIds = this.metadata.brokers.map(({ nodeId }) => nodeId);
      const unasked = nodeIds.length > 1 ? nodeIds.filter((nodeId) => !asked.has(nodeId)) : [];
      return shuffled(unasked, this.runtime.random).slice(0, 1).map(ask);
    };
    const { clock } = this.runtime;
    try {
      const attempts = [...this.#otherNodes().map(ask), ask("any")];
      const body = await inTurn(attempts, { clock, signal: this.#closing.signal, spares });
      this.#suspects.clear();
      return body;
    } catch (error) {
      throw error instanceof AllFailed ? error.errors.at(-1) : error;
    }
  }

  /**
   * Returns the other nodes to try, in random order, connected or not. A node that was cut off from
   * the others still answers, but does not know who leads now.
   */
  #otherNodes(): NodeId[] {
    const { brokers } = this.metadata;
    const nodeIds = brokers.map(({ nodeId }) => nodeId).filter((id) => !this.#suspects.has(id));
    return brokers.length === 1 ? [] : shuffled(nodeIds, this.runtime.random);
  }

  /**
   * Returns the node's address from the metadata, which is refreshed if the address is missing or
   * wrong.
   */
  async #resolveUrl(nodeId: NodeId): Promise<string> {
    if (this.#urlOf(nodeId) === undefined) {
      await this.metadata.refresh([]);
    } else if (this.#suspects.has(nodeId)) {
      // The wait is bounded, because the refresh may itself wait for the connection that asks.
      const { clock } = this.runtime;
      await settlesWithin(this.metadata.refresh([]), clock, ADDRESS_WAIT_MS, { keepsAlive: true });
    }
    const url = this.#urlOf(nodeId);
    if (url === undefined) {
      throw new MillraceError("BROKER_NOT_AVAILABLE", `the cluster has no node ${nodeId}`, {
        details: { nodeId },
      });
    }
    try {
      return this.#addresses.urlFor(url);
    } catch (error) {
      throw new MillraceError(
        "PROTOCOL_VIOLATION",
        `node ${nodeId} advertises an address that cannot be used: ${reasonOf(error)}`,
        { cause: error, details: { nodeId } },
      );
    }
  }

  #urlOf(nodeId: NodeId): string | undefined {
    return this.metadata.brokers.find((broker) => broker.nodeId === nodeId)?.url;
  }

  #knownUrls(): readonly string[] {
    const urls = new Set(this.#bootstrapUrls);
    for (const { url } of this.metadata.brokers) {
      try {
        urls.add(this.#addresses.urlFor(url));
      } catch {
        // The address is unusable; a request for that node gets the error.
      }
    }
    return [...urls];
  }

  #onUnreachable(nodeId: NodeId): void {
    this.#suspects.add(nodeId);
    this.metadata.invalidate(`node ${nodeId} cannot be reached`);
  }

  /**
   * Perhaps it is frozen, or cut off from here. If the others do not count on it any more, nothing
   * here waits for it.
   */
  async #onSilent(nodeId: NodeId): Promise<void> {
    this.#suspects.add(nodeId);
    try {
      await this.metadata.refresh();
    } catch {
      // No other node can be asked. The requests have their timeouts.
      return;
    }
    const { brokers } = this.metadata;
    if (brokers.length > 0 && this.#urlOf(nodeId) === undefined) {
      const message = `node ${nodeId} does not respond, and the cluster continues without it`;
      this.#pool.giveUp(nodeId, new MillraceError("NETWORK_EXCEPTION", message));
    }
  }

  /** @throws MillraceError `ABORTED`, `CLOSED` */
  async #pause(delayMs: number, signal: AbortSignalLike | undefined): Promise<void> {
    const linked = linkSignals([this.#closing.signal, signal]);
    try {
      await this.runtime.clock.sleep(delayMs, linked.signal);
    } catch {
      // A sleep rejects for one reason only: its signal.
      throw abortedError(linked.signal);
    } finally {
      linked.unlink();
    }
  }

  async #refreshAfter(
    error: unknown,
    signal: AbortSignalLike | undefined,
    timeoutMs: number,
  ): Promise<void> {
    if (!isMillraceError(error) || !(error.refreshMetadata || error.code === "CONNECTION_FAILED")) {
      return;
    }
    this.metadata.invalidate(error.code);
    try {
      await settlesWithin(
        this.metadata.refresh(undefined, { signal }),
        this.runtime.clock,
        timeoutMs,
      );
    } catch {
      // The next attempt meets the same trouble and reports it.
    }
  }
}
