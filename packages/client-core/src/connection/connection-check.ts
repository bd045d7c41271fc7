// Finds out whether a silent connection is dead while its broker lives, as after a NAT has
// forgotten it. The judgement needs two facts: a ping on the connection gets no response, and a new
// connection to the same address gets one. A slow request or a frozen broker shows only one.

import { MillraceError } from "@millrace/protocol";
import type { AbortSignalLike, Clock } from "@millrace/runtime";
import { AbortSource, linkSignals } from "../abort.js";
import type { BrokerConnection } from "./broker-connection.js";
import type { CorrelationIds } from "./correlation.js";
import { openRequest } from "./open-request.js";
import type { PendingRequest } from "./pending-request.js";

/** The time that a ping gets before a second connection is opened, and again afterwards. */
const PING_TIMEOUT_MS = 1_000;
/** A ping waits behind the requests before it. */
const UPLOAD_BYTES_PER_MS = 32;
/**
 * On a very slow network, even one piece of a response takes seconds. Each replacement therefore
 * doubles the ping's timeout, until this much time has passed without one.
 */
const MEMORY_MS = 300_000;

export interface ConnectionCheckOptions {
  readonly clock: Clock;
  readonly correlationIds: CorrelationIds;
  /** Aborts when the client closes. */
  readonly closing: AbortSignalLike;
  /** Queues a request for the connection. */
  send(request: PendingRequest): void;
  /** Opens and closes a second connection. Resolves to whether the same node responded. */
  probe(connection: BrokerConnection): Promise<boolean>;
}

export class ConnectionCheck {
  readonly #options: ConnectionCheckOptions;
  #isRunning = false;
  #replacements = 0;
  #replacedAtMs = Number.NEGATIVE_INFINITY;

  constructor(options: ConnectionCheckOptions) {
    this.#options = options;
  }

  /** Cuts the connection if it is dead. One check runs at a time. Never rejects. */
  async run(connection: BrokerConnection, outstandingBytes: number): Promise<void> {
    if (this.#isRunning) {
      return;
    }
    this.#isRunning = true;
    const { clock, closing } = this.#options;
    if (clock.monotonicMs() - this.#replacedAtMs > MEMORY_MS) {
      this.#replacements = 0;
    }
    const pingTimeoutMs =
      PING_TIMEOUT_MS * 2 ** this.#replacements + outstandingBytes / UPLOAD_BYTES_PER_MS;
    const end = new AbortSource();
    const { signal, unlink } = linkSignals([closing, end.signal]);
    if (await this.#isDead(connection, pingTimeoutMs, signal).catch(() => false)) {
      this.#replacements++;
      this.#replacedAtMs = clock.monotonicMs();
      const { url } = connection;
      const message = `${url} responds on a new connection only; the silent one is replaced`;
      connection.giveUp(new MillraceError("NETWORK_EXCEPTION", message, { details: { url } }));
    }
    end.abort("the check is over");
    unlink();
    this.#isRunning = false;
  }

  async #isDead(
    connection: BrokerConnection,
    pingTimeoutMs: number,
    signal: AbortSignalLike,
  ): Promise<boolean> {
    const { clock, probe } = this.#options;
    const { lastMessageAtMs } = connection;
    const isSilent = (): boolean =>
      connection.isOpen && connection.lastMessageAtMs === lastMessageAtMs;
    const isPinged = this.ping(signal);
    await clock.sleep(pingTimeoutMs, signal);
    const probedAtMs = clock.monotonicMs();
    if (!isPinged || !isSilent() || !(await probe(connection))) {
      return false;
    }
    await clock.sleep(Math.max(PING_TIMEOUT_MS, clock.monotonicMs() - probedAtMs), signal);
    return isSilent();
  }

  /** Returns false when the ping cannot leave because the connection has no credits left. */
  ping(signal?: AbortSignalLike): boolean {
    const { clock, closing, correlationIds, send } = this.#options;
    let isSent = false;
    openRequest(
      "metadata",
      { topics: [], topicIds: [] },
      { signal },
      {
        clock,
        closing,
        correlationIds,
        timeoutMs: Number.POSITIVE_INFINITY,
        send: (request) => {
          send(request);
          isSent = request.isSent;
        },
      },
    ).catch(() => undefined);
    return isSent;
  }
}
