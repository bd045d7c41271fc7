// Every connection of a client: one channel per node and channel name, made when first used. A
// request for any node goes to one that is connected, else a search finds the first.

import type { MillraceError, NodeId } from "@millrace/protocol";
import { bundledApis } from "@millrace/protocol";
import type { AbortSignalLike } from "@millrace/runtime";
import type { Backoff } from "../backoff.js";
import type { BrokerConnection, ConnectionSettings } from "./broker-connection.js";
import { unsentError } from "./connection-errors.js";
import { ConnectionLog } from "./connection-log.js";
import type { CorrelationIds } from "./correlation.js";
import type { IdlePolls } from "./idle-polls.js";
import { NodeChannel } from "./node-channel.js";
import { NodeSearch } from "./node-search.js";
import type { PendingRequest } from "./pending-request.js";
import { QuietPings } from "./quiet-pings.js";
import { SharedDials } from "./shared-dials.js";

export interface ConnectionPoolOptions {
  readonly settings: ConnectionSettings;
  readonly backoff: Backoff;
  readonly closing: AbortSignalLike;
  /** Addresses to try when no node is known to answer. */
  bootstrapUrls(): readonly string[];
  resolveUrl(nodeId: NodeId): Promise<string>;
  /** Whether `resolveUrl` would not have to ask the cluster. Absent: no request bypasses another. */
  readonly knowsAddress?: ((nodeId: NodeId) => boolean) | undefined;
  /** `url` is the address that was dialed, if one was known. */
  onUnreachable(nodeId: NodeId, error: MillraceError, url?: string): void;
  /** Whether a broken connection is opened again at once, even if no request waits for it. */
  readonly mendsItself?: boolean | undefined;
  /** Correlation ids for the pings that detect a dead connection. */
  readonly pingIds?: CorrelationIds | undefined;
  /** Whether another node could take over. Otherwise only idle polls are accompanied by pings. */
  readonly hasOtherNodes?: (() => boolean) | undefined;
  /** A response of the node is due, and nothing comes. */
  onSilent(nodeId: NodeId): void;
}

/** Idle channels are dropped when a client has this many channels, and again whenever they have doubled. */
const FORGETS_FROM_CHANNELS = 64;

/** The idle polls of a client end at this many moments within one wait, and at more if it has many channels. */
const IDLE_STEPS_MIN = 2;
const CHANNELS_PER_STEP = 32;

export class ConnectionPool {
  /** @internal */
  readonly idlePolls: IdlePolls = {
    waitMs: (nodeId, name) => {
      const waitMs = this.#find(nodeId, name)?.idleWaitMs;
      return waitMs && this.#inStep(waitMs);
    },
    dueAtMs: (nodeId, name) => this.#find(nodeId, name)?.connection?.silence.dueAtMs,
  };
  readonly #options: ConnectionPoolOptions;
  readonly #log: ConnectionLog;
  readonly #channels = new Set<NodeChannel>();
  /** Each worker has a name of its own, and a name has one channel for each node. */
  readonly #byName = new Map<string, NodeChannel[]>();
  #forgetsFromSize = FORGETS_FROM_CHANNELS;
  readonly #searches = new Map<string, NodeSearch>();
  readonly #quietPings = new Map<NodeId, QuietPings>();
  readonly #dials: SharedDials;

  constructor(options: ConnectionPoolOptions) {
    this.#options = options;
    const { clock, logger } = options.settings.runtime;
    this.#log = new ConnectionLog(logger, clock, options.bootstrapUrls().join());
    this.#dials = new SharedDials(clock, options.closing);
  }

  /** Shortens a wait so that it ends with others. They then share one wake-up of client and broker. */
  #inStep(waitMs: number): number {
    const steps = Math.max(IDLE_STEPS_MIN, Math.ceil(this.#channels.size / CHANNELS_PER_STEP));
    const nowMs = this.#options.settings.runtime.clock.monotonicMs();
    return Math.ceil(waitMs - (nowMs % (waitMs / steps)));
  }

  /** Sends to this node, or rejects the request. */
  toNode(nodeId: NodeId, request: PendingRequest): void {
    this.#enqueue(this.#channel(nodeId, request.channel), request);
  }

  /**
   * Sends to whichever node has a connection, or answers first.
   * @param isPreferred whether an open connection to a node may be used. Default: to any node.
   */
  toAny(request: PendingRequest, isPreferred = (_nodeId: NodeId): boolean => true): void {
    for (const channel of this.#byName.get(request.channel) ?? []) {
      if (channel.connection !== undefined && isPreferred(channel.nodeId)) {
        this.#enqueue(channel, request);
        return;
      }
    }
    this.#search(request.channel).add(request);
  }

  /** Largest request the node said it takes; `undefined` while there is no connection to it. */
  maxFrameBytes(nodeId: NodeId): number | undefined {
    for (const channel of this.#channels) {
      if (channel.nodeId === nodeId && channel.connection !== undefined) {
        return channel.connection.hello.limits.maxFrameBytes;
      }
    }
    return undefined;
  }

  /** Returns the monotonic time of the node's last message on any open connection. */
  lastMessageAtMs(nodeId: NodeId): number {
    let atMs = Number.NEGATIVE_INFINITY;
    for (const channel of this.#channels) {
      if (channel.nodeId === nodeId) {
        atMs = Math.max(atMs, channel.connection?.lastMessageAtMs ?? atMs);
      }
    }
    return atMs;
  }

  /** Cuts every connection to a node that is gone, although the socket has not noticed. */
  giveUp(nodeId: NodeId, error: MillraceError): void {
    for (const channel of this.#channels) {
      if (channel.nodeId === nodeId) {
        channel.giveUp(error);
      }
    }
  }

  /** Rejects what waits, closes every connection and resolves when they are gone. */
  async close(error: MillraceError): Promise<void> {
    for (const search of this.#searches.values()) {
      search.rejectAll(error);
    }
    for (const channel of this.#channels) {
      channel.rejectWaiting(error);
    }
    for (const pings of this.#quietPings.values()) {
      pings.close();
    }
    const live = [...this.#options.settings.live];
    for (const connection of live) {
      connection.close(error);
    }
    await Promise.all(live.map((connection) => connection.closed));
  }

  /**
   * A client's requests without records bypass a large transfer, on a connection of their own. Its dial
   * needs the node's address, and would otherwise wait for the request for metadata that waits for it.
   */
  #enqueue(channel: NodeChannel, request: PendingRequest): void {
    const bypasses =
      request.channel === "default" &&
      channel.isLoaded &&
      bundledApis[request.api].records === "none" &&
      this.#options.settings.isNode !== true &&
      this.#options.knowsAddress?.(channel.nodeId) === true;
    (bypasses ? this.#channel(channel.nodeId, "control") : channel).enqueue(request);
  }

  #find(nodeId: NodeId, name: string): NodeChannel | undefined {
    return this.#byName.get(name)?.find((each) => each.nodeId === nodeId);
  }

  #channel(nodeId: NodeId, name: string): NodeChannel {
    const known = this.#find(nodeId, name);
    if (known !== undefined) {
      return known;
    }
    this.#forgetUnused();
    const { clock } = this.#options.settings.runtime;
    const quietPings = this.#quietPings.get(nodeId) ?? new QuietPings(clock);
    this.#quietPings.set(nodeId, quietPings);
    const channel = new NodeChannel({
      nodeId,
      quietPings,
      dials: this.#dials,
      channel: name,
      log: this.#log,
      ...this.#options,
    });
    this.#add(channel);
    return channel;
  }

  #add(channel: NodeChannel): void {
    this.#channels.add(channel);
    this.#byName.set(channel.name, [...(this.#byName.get(channel.name) ?? []), channel]);
  }

  #forgetUnused(): void {
    if (this.#channels.size < this.#forgetsFromSize) {
      return;
    }
    const used = [...this.#channels].filter(({ isUnused }) => !isUnused);
    this.#channels.clear();
    this.#byName.clear();
    for (const channel of used) {
      this.#add(channel);
    }
    this.#forgetsFromSize = Math.max(FORGETS_FROM_CHANNELS, 2 * used.length);
  }

  #search(name: string): NodeSearch {
    const known = this.#searches.get(name);
    if (known !== undefined) {
      return known;
    }
    const search = new NodeSearch({
      log: this.#log,
      onFound: (connection, waiting) => this.#onFound(name, connection, waiting),
      ...this.#options,
    });
    this.#searches.set(name, search);
    return search;
  }

  #onFound(name: string, connection: BrokerConnection, waiting: readonly PendingRequest[]): void {
    const channel = this.#channel(connection.hello.nodeId, name);
    if (!channel.adopt(connection)) {
      connection.close(unsentError(connection.url));
    }
    for (const request of waiting) {
      channel.enqueue(request);
    }
  }
}
