import { MillraceError } from "@millrace/protocol";
import { type LogFields, silentLogger } from "@millrace/runtime";
import { describe, expect, it } from "vitest";
import { ConnectionLog } from "./connection-log.js";

interface Scene {
  readonly lines: string[];
  /** The log of one more client. */
  readonly open: (cluster?: string) => ConnectionLog;
  readonly wait: (ms: number) => void;
}

function scene(): Scene {
  let nowMs = 0;
  const lines: string[] = [];
  const write =
    (level: string) =>
    ({ nodeId, suppressed = 0 }: LogFields, message: string): void =>
      void lines.push(
        `${level} ${String(nodeId)} ${message}${suppressed ? ` +${suppressed}` : ""}`,
      );
  const logger = { ...silentLogger, info: write("info"), warn: write("warn") };
  return {
    lines,
    open: (cluster = "ws://a") => new ConnectionLog(logger, { monotonicMs: () => nowMs }, cluster),
    wait: (ms) => {
      nowMs += ms;
    },
  };
}

const error = new MillraceError("CONNECTION_FAILED");

describe("the log of a client's connections", () => {
  it("tells the end of trouble to those who read of the trouble, and nothing while all is well", () => {
    const { lines, open, wait } = scene();
    const log = open();
    log.opened({ nodeId: 1 });
    wait(60_000);
    log.broken(error, { nodeId: 1 });
    log.failed(error, { nodeId: 1 });
    wait(5_000);
    log.failed(error, { nodeId: 1 });
    log.opened({ nodeId: 2 });
    log.opened({ nodeId: 1 });
    log.opened({ nodeId: 1 });
    expect(lines).toEqual([
      "warn 1 connection lost",
      "warn 1 could not connect",
      "info 1 connected again",
    ]);
  });

  it("tells it once for all clients of a cluster", () => {
    const { lines, open, wait } = scene();
    const logs = Array.from({ length: 40 }, () => open());
    for (const log of logs) {
      log.broken(error, { nodeId: 1 });
    }
    for (const log of [...logs, ...logs]) {
      log.failed(error, { nodeId: 1 });
    }
    open("ws://b").opened({ nodeId: 1 });
    wait(10_000);
    logs[0]?.failed(error, { nodeId: 1 });
    for (const log of logs) {
      log.opened({ nodeId: 1 });
    }
    expect(lines).toEqual([
      "warn 1 connection lost",
      "warn 1 could not connect",
      "warn 1 could not connect +79",
      "info 1 connected again",
    ]);
  });
});
