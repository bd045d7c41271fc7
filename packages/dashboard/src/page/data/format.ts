// Numbers, sizes and times as people read them.

import { signal } from "@preact/signals";
import { stored } from "./stored.js";

const whole = new Intl.NumberFormat("en-US", { maximumFractionDigits: 0 });

/** 1,234,567 */
export const count = (value: number): string => whole.format(value);

const steps = ["", "k", "M", "G", "T"];

/** Three digits and a unit: 12.3k */
export function short(value: number): string {
  let step = 0;
  let rest = value;
  while (Math.abs(rest) >= 999.5 && step < steps.length - 1) {
    rest /= 1000;
    step += 1;
  }
  const digits = step === 0 || Math.abs(rest) >= 99.95 ? 0 : Math.abs(rest) >= 9.995 ? 1 : 2;
  return `${Number(rest.toFixed(digits))}${steps[step]}`;
}

/** 4.1 MB */
export function bytes(value: number): string {
  return value < 0 ? "–" : short(value).replace(/^([\d.]+)(\D*)$/, (_, n, unit) => `${n} ${unit}B`);
}

/** From microseconds: 0.4 ms, 12 ms, 1.2 s */
export function micros(value: number): string {
  if (value >= 1_000_000) {
    return `${(value / 1_000_000).toFixed(1)} s`;
  }
  return `${(value / 1000).toFixed(value < 10_000 ? 1 : 0)} ms`;
}

const units = [
  ["d", 86_400_000],
  ["h", 3_600_000],
  ["min", 60_000],
  ["s", 1_000],
] as const;

/** The two largest units: 2 h 5 min */
export function duration(ms: number): string {
  const index = units.findIndex(([, size]) => ms >= size);
  const unit = units[index];
  if (unit === undefined) {
    return ms < 1 ? "0 s" : "<1 s";
  }
  const next = units[index + 1];
  const main = `${Math.floor(ms / unit[1])} ${unit[0]}`;
  const rest = next === undefined ? 0 : Math.floor((ms % unit[1]) / next[1]);
  return rest === 0 || next === undefined || ms >= 10 * unit[1]
    ? main
    : `${main} ${rest} ${next[0]}`;
}

/** All units, for a value of a setting: 10 h 30 min */
export function exactDuration(ms: number): string {
  let rest = ms;
  const texts = [...units, ["ms", 1] as const].flatMap(([unit, size]) => {
    const number = Math.floor(rest / size);
    rest %= size;
    return number === 0 ? [] : `${number} ${unit}`;
  });
  return texts.join(" ") || "0 s";
}

/** 5 min ago */
export function ago(atMs: number, nowMs: number): string {
  const [value, unit] = duration(nowMs - atMs).split(" ");
  return atMs < 0 ? "–" : nowMs - atMs < 1000 ? "now" : `${value} ${unit} ago`;
}

/** Whether times are shown in UTC instead of the reader's zone. */
export const isUtc = signal(stored("utc") === "yes");

const two = (value: number, length = 2): string => String(value).padStart(length, "0");

function parts(atMs: number): { day: string; time: string } {
  const date = new Date(isUtc.value ? atMs : atMs - new Date(atMs).getTimezoneOffset() * 60_000);
  if (Number.isNaN(date.getTime())) {
    return { day: "no", time: "time" };
  }
  const day = `${date.getUTCFullYear()}-${two(date.getUTCMonth() + 1)}-${two(date.getUTCDate())}`;
  const clock = [date.getUTCHours(), date.getUTCMinutes(), date.getUTCSeconds()].map((each) =>
    two(each),
  );
  return { day, time: `${clock.join(":")}.${two(date.getUTCMilliseconds(), 3)}` };
}

/** 2026-12-17 12:03:04.123, or only the time when that is today. */
export function time(atMs: number, nowMs = Date.now()): string {
  if (atMs < 0) {
    return "–";
  }
  const at = parts(atMs);
  return at.day === parts(nowMs).day ? at.time : `${at.day} ${at.time}`;
}

/** Returns 2026-12-17T12:03, the value of a date picker. */
export function wallClock(atMs: number): string {
  const { day, time: clock } = parts(atMs);
  return `${day}T${clock.slice(0, 5)}`;
}

/** Date, time and zone. */
export function fullTime(atMs: number): string {
  if (atMs < 0) {
    return "no timestamp";
  }
  const { day, time: clock } = parts(atMs);
  const offset = -new Date(atMs).getTimezoneOffset();
  const hours = `${two(Math.floor(Math.abs(offset) / 60))}:${two(Math.abs(offset) % 60)}`;
  const zone = isUtc.value || offset === 0 ? "UTC" : `UTC${offset < 0 ? "-" : "+"}${hours}`;
  return `${day} ${clock} ${zone}`;
}

export const plural = (value: number, noun: string): string =>
  `${count(value)} ${noun}${value === 1 ? "" : "s"}`;
