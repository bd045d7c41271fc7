import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { StartLog } from "./start-log.js";

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

const waiting = "node-0 | WARN: could not connect";
const topic = (brokers: number) =>
  `WARN: a topic waits {"reason":"factor needs ${brokers} brokers; start the broker with --clamp-replication"}`;

function start() {
  const lines: string[] = [];
  const log = new StartLog(3, (line) => lines.push(line));
  log.add(waiting);
  return { lines, log };
}

it("drops the warnings of a healthy start, and prints later ones", () => {
  const { lines, log } = start();
  log.add(topic(3));
  log.started();
  vi.runAllTimers();
  expect(lines).toEqual([]);
  log.add(waiting);
  expect(lines).toEqual([waiting]);
});

it("prints them when the start takes long", () => {
  const { lines } = start();
  vi.runAllTimers();
  expect(lines).toEqual([waiting]);
});

it("prints at once that a topic needs more brokers than will start", () => {
  const { lines, log } = start();
  log.add(topic(4));
  expect(lines).toEqual([expect.stringContaining("--brokers")]);
});
