// Applies a caller's quotas. Responses and reads are delayed, so a client that exceeds its quota
// soon reaches its limit of requests in flight, and stops sending. A producer that is far beyond
// its quota also waits before the write. Kafka's clients get the response at once, with the throttle
// time, and their next request waits.

import type { Needs } from "../broker-services.js";
import type { Allowance } from "../security/quotas.js";
import { assertOpen, type Caller } from "./caller.js";
import type { Exchange } from "./exchange.js";
import type { QuotaClass } from "./operation.js";

type Services = Needs<"quotas" | "runtime">;

/**
 * Kafka's clients get their responses in request order. A heartbeat behind a longer delay would
 * miss the shortest session timeout, 6 seconds.
 */
const IN_ORDER_WAIT_MAX_MS = 1_000;

interface Throttling<Reply> {
  readonly quota: QuotaClass;
  readonly allowance: Allowance;
  readonly run: () => Reply | Promise<Reply>;
}

function charge(
  meters: readonly Allowance["producer_byte_rate"][],
  bytes: number | undefined,
  nowMs: number,
): void {
  if (bytes !== undefined) {
    for (const meter of meters) {
      meter?.use(bytes, nowMs);
    }
  }
}

/** Runs work of a request's later turn, and counts its time against `request_percentage`. */
export function timed<T>(
  { quotas, runtime: { clock } }: Services,
  caller: Caller,
  work: () => T,
): T {
  const startMs = clock.monotonicMs();
  const result = work();
  quotas.of(caller)?.request_percentage?.use(clock.monotonicMs() - startMs, startMs);
  return result;
}

/** Runs the request, at once unless it reads records, and waits as the caller's quotas require. */
export async function throttled<Reply>(
  { quotas, runtime }: Services,
  exchange: Exchange<unknown, never, Reply>,
  { allowance, quota, run }: Throttling<Reply>,
): Promise<Reply> {
  const { announce, call, isInOrder = false, requestBytes = call.records.length } = exchange;
  const { caller } = call;
  const {
    consumer_byte_rate: read,
    producer_byte_rate: written,
    request_percentage: time,
  } = allowance;
  const own = quotas.ofConnection(caller);
  const isFetch = quota === "fetch";
  const waitLimit = isInOrder ? { maxMs: IN_ORDER_WAIT_MAX_MS } : {};
  const onCancel = (end: () => void): (() => void) => {
    if (!isInOrder) {
      return caller.whenClosed(end);
    }
    // The client's next request would wait behind this one, so it ends the wait.
    caller.waits.add(end);
    return () => caller.waits.delete(end);
  };
  // A fetch waits before it reads, so that no records stay in memory meanwhile.
  const turn = isFetch ? quotas.wait([read, own, time], { ...waitLimit, onCancel }) : undefined;
  if (turn !== undefined) {
    call.heldSinceMs = runtime.clock.monotonicMs();
    const isPaid = await turn;
    assertOpen(caller);
    call.mayRead = isPaid || !isInOrder;
    call.startedAtMs = runtime.clock.monotonicMs();
  }
  const isProduce = quota === "produce";
  if (isProduce) {
    const held = quotas.holdBack(caller, [written, own], requestBytes);
    if (held !== undefined) {
      await held;
      assertOpen(caller);
      call.startedAtMs = runtime.clock.monotonicMs();
    }
  }
  const startMs = runtime.clock.monotonicMs();
  const running = run();
  time?.use(runtime.clock.monotonicMs() - startMs, startMs);
  const reply = await running;
  const nowMs = runtime.clock.monotonicMs();
  if (isFetch) {
    const sent = Math.max(exchange.sizeOf(reply), call.scannedBytes ?? 0);
    charge([read, own], sent, nowMs);
    return announce ? announce(reply, quotas.throttleMs([read, own, time])) : reply;
  }
  charge([written, own], call.writtenBytes, nowMs);
  const meters = isProduce ? [time, written, own] : [time];
  const delay = quota === "exempt" ? undefined : quotas.wait(meters, isProduce ? {} : waitLimit);
  if (delay !== undefined && announce !== undefined) {
    return announce(reply, quotas.throttleMs(meters), delay);
  }
  if (delay !== undefined) {
    if (exchange.isAnsweredEarly !== true) {
      call.releaseRequest(0);
    }
    await delay;
  }
  return reply;
}
