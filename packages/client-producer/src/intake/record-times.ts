// A record's `deliverAt`, `delayMs` and `ttlMs`: their checks, and what they become.

import { deliveryMs, isBareNumber, kindOf, parseDuration } from "@millrace/client-core";
import { DELAY_MS_MAX, type Envelope } from "@millrace/protocol";
import type { ProducerRecord } from "../producer-record.js";
import { Misfit } from "./misfit.js";

/** The time at which a delayed record is due. */
export interface Schedule extends Pick<Envelope, "isDelay" | "timeMs"> {
  /**
   * The record's effect on the waiting record with its id; absent for none.
   * - `cancel`: it cancels that record, and is not delivered itself.
   * - `replace`: it replaces that record.
   * - `follow cancel`: as `replace`, behind a cancellation. Older clusters take that too.
   * - `unique`: it is a duplicate of that record, and of any other unfinished job with its id.
   */
  readonly effect?: "cancel" | "replace" | "follow cancel" | "unique";
  readonly ttlMs?: number;
}

function durationOf(name: string, given: unknown, min: number): number {
  const value = typeof given === "string" ? parsed(name, given) : given;
  if (typeof value !== "number" || !Number.isFinite(value) || value < min) {
    const got = typeof value === "number" ? value : kindOf(value);
    const least = Number.isFinite(min) ? `, at least ${min}` : "";
    throw new Misfit(name, `expected a number of milliseconds${least}, got ${got}`);
  }
  return Math.ceil(value);
}

function checkLimit(name: string, delayMs: number, since = ""): void {
  if (delayMs > DELAY_MS_MAX) {
    const days = Math.ceil(delayMs / 86_400_000);
    throw new Misfit(name, `the record would wait ${days} days${since}, and the limit is 366`);
  }
}

/** Returns undefined for a record that is not delayed. @throws Misfit */
function scheduleOf(record: ProducerRecord, nowMs: number): Schedule | undefined {
  const { delayMs, deliverAt } = record;
  if (deliverAt === undefined && delayMs === undefined) {
    return undefined;
  }
  if (record.timestamp !== undefined) {
    throw new Misfit("timestamp", "a delayed record gets the time of its delivery; leave it out");
  }
  if (deliverAt === undefined) {
    const timeMs = Math.max(0, durationOf("delayMs", delayMs, Number.NEGATIVE_INFINITY));
    checkLimit("delayMs", timeMs);
    return { isDelay: true, timeMs };
  }
  if (delayMs !== undefined) {
    throw new Misfit("deliverAt", "expected either deliverAt or delayMs, got both");
  }
  // Milliseconds may come as digits, from a variable of the environment or a row of a database.
  const isDigits = typeof deliverAt === "string" && isBareNumber(deliverAt);
  const given = isDigits ? parsed("deliverAt", deliverAt) : deliverAt;
  const exactMs = deliveryMs(given);
  if (typeof exactMs !== "number") {
    const got = typeof given === "number" ? given : kindOf(given);
    throw new Misfit("deliverAt", `expected ${exactMs.expected}, got ${got}`);
  }
  const timeMs = Math.ceil(exactMs);
  checkLimit("deliverAt", timeMs - nowMs, " by this machine's clock");
  return { isDelay: false, timeMs };
}

/** @throws Misfit */
function parsed(name: string, text: string): number {
  try {
    return parseDuration(text);
  } catch (error) {
    throw new Misfit(name, (error as Error).message);
  }
}

/** Returns a record's schedule and its expiry. The broker moves that if it delivers late. @throws Misfit */
export function timesOf(
  record: ProducerRecord,
  nowMs: number,
): { readonly schedule: Schedule | undefined; readonly expiresAtMs: number | undefined } {
  const schedule = scheduleOf(record, nowMs);
  if (record.ttlMs === undefined) {
    return { schedule, expiresAtMs: undefined };
  }
  const { isDelay = true, timeMs = 0 } = schedule ?? {};
  const dueAtMs = isDelay ? nowMs + timeMs : Math.max(nowMs, timeMs);
  const ttlMs = Math.min(durationOf("ttlMs", record.ttlMs, 1), Number.MAX_SAFE_INTEGER);
  const expiresAtMs = Math.ceil(dueAtMs + ttlMs);
  return {
    // A time in the past would count as a late delivery.
    schedule: schedule && { isDelay, timeMs: isDelay ? timeMs : Math.floor(dueAtMs), ttlMs },
    expiresAtMs: Math.min(expiresAtMs, Number.MAX_SAFE_INTEGER),
  };
}
