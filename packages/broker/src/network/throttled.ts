// Requests of clients with a quota, in both protocols. Only answers wait, and what would read
// records: so a client that has asked for too much soon has as many requests under way as it may,
// and sends no more. A producer far beyond its quota also waits before the write.

import { MillraceError } from "@millrace/protocol";
import type { BrokerServices } from "../broker-services.js";
import type { Call } from "../handlers/handler.js";
import type { Allowance } from "../security/quotas.js";

/** Members of a group that answer late would lose their partitions; and who is not let in cannot keep its quota. */
const unhurried: ReadonlySet<string> = new Set([
  "hello",
  "apiVersions",
  "authenticate",
  "saslHandshake",
  "saslAuthenticate",
  "findCoordinator",
  "consumerGroupHeartbeat",
  "joinGroup",
  "syncGroup",
  "heartbeat",
  "leaveGroup",
  "offsetCommit",
  "offsetFetch",
]);

/**
 * Kafka's clients get their responses in the order of their requests. A heartbeat behind one that waits would come too late for the
 * shortest sessions, of 6 seconds.
 */
const IN_ORDER_WAIT_MAX_MS = 1_000;

export interface ThrottledRequest<Reply> {
  /** The API's name, in either protocol. */
  readonly api: string;
  readonly allowance: Allowance;
  readonly call: Pick<Call, "connection" | "letGo" | "mayRead" | "startedAtMs">;
  /** Later requests of the connection are answered after this one. */
  readonly isInOrder: boolean;
  /** The bytes of a produce request. */
  readonly bytes: number;
  /** The log has its records when the request is answered. */
  readonly isWritten: boolean;
  run(): Reply | Promise<Reply>;
}

/** Runs the request, at once unless it reads records, and waits as the client's quotas ask. */
export async function throttled<
  Reply extends { readonly chunks: readonly Uint8Array[] | undefined },
>(broker: BrokerServices, request: ThrottledRequest<Reply>): Promise<Reply> {
  const { quotas, runtime } = broker;
  const { allowance, api, bytes, call, isInOrder, isWritten, run } = request;
  const {
    consumer_byte_rate: read,
    producer_byte_rate: written,
    request_percentage: time,
  } = allowance;
  const own = quotas.ofConnection(call.connection);
  const isFetch = api === "fetch";
  // Before there are records that would have to be kept meanwhile.
  const patience = isInOrder ? { maxMs: IN_ORDER_WAIT_MAX_MS } : {};
  const onCancel = (end: () => void): (() => void) => {
    if (!isInOrder) {
      return call.connection.whenClosed(end);
    }
    // The client's next request would wait behind this one, so it ends the wait.
    const { waits } = call.connection;
    waits.add(end);
    return () => waits.delete(end);
  };
  const turn = isFetch ? quotas.wait([read, own, time], { ...patience, onCancel }) : undefined;
  if (turn !== undefined) {
    const isPaid = await turn;
    assertOpen(call);
    call.mayRead = isPaid || !isInOrder;
    call.startedAtMs = runtime.clock.monotonicMs();
  }
  const isProduce = api === "produce";
  if (isProduce) {
    const held = quotas.holdBack(call.connection, [written, own], bytes);
    if (held !== undefined) {
      await held;
      assertOpen(call);
      call.startedAtMs = runtime.clock.monotonicMs();
    }
  }
  const startMs = runtime.clock.monotonicMs();
  const running = run();
  time?.use(runtime.clock.monotonicMs() - startMs, startMs);
  const reply = await running;
  const nowMs = runtime.clock.monotonicMs();
  if (isFetch) {
    const sent = reply.chunks?.reduce((sum, { length }) => sum + length, 0) ?? 0;
    read?.use(sent, nowMs);
    own?.use(sent, nowMs);
    return reply;
  }
  const meters = isProduce ? [time, written, own] : [time];
  const delay = unhurried.has(api) ? undefined : quotas.wait(meters, isProduce ? {} : patience);
  if (delay !== undefined) {
    if (isWritten) {
      call.letGo(0);
    }
    await delay;
  }
  return reply;
}

/** Nothing is read or written for a client that has disconnected. */
function assertOpen({ connection }: Pick<Call, "connection">): void {
  if (!connection.isOpen) {
    throw new MillraceError("NETWORK_EXCEPTION", "the client is gone");
  }
}
