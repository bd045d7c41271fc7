// Identifies the server behind a port from its response to `GET /health`. Pure.

import { counted, printable } from "@millrace/runtime";
import { formatBytes } from "../../terminal/numbers.js";
import { Unhealthy } from "./check.js";
import type { HealthResponse } from "./health-request.js";

export interface BrokerHealth {
  readonly status: string;
  readonly version: string;
  readonly clusterId: string;
  readonly nodeId: number;
  /** Records are refused until there is space again. */
  readonly isDiskFull: boolean;
  readonly quarantined: readonly string[];
  /** Compacted partitions that the log cleaner leaves alone. */
  readonly uncleanable: readonly string[];
  /**
   * The totals of the log cleaner and the background verification.
   */
  readonly upkeep: Upkeep | undefined;
  /** The broker's clock when it answered; undefined when it did not say. */
  readonly dateMs: number | undefined;
}

export interface Upkeep {
  readonly cleanings: number;
  readonly scrubbedBytes: number;
  /** Damaged places that the background verification has found. */
  readonly damages: number;
}

function parseHealth(body: string): Omit<BrokerHealth, "dateMs"> | undefined {
  let value: unknown;
  try {
    value = JSON.parse(body);
  } catch {
    // Not JSON: not ours.
    return undefined;
  }
  if (typeof value !== "object" || value === null) {
    return undefined;
  }
  const fields = value as Record<string, unknown>;
  const { clusterId, nodeId, status, version } = fields;
  if (typeof clusterId !== "string" || typeof status !== "string" || typeof nodeId !== "number") {
    return undefined;
  }
  return {
    status,
    clusterId,
    nodeId,
    version: String(version ?? "unknown"),
    isDiskFull: fields["disk"] === "full",
    quarantined: namesIn(fields["quarantined"]),
    uncleanable: namesIn(fields["uncleanable"]),
    upkeep: parseUpkeep(fields),
  };
}

function namesIn(value: unknown): readonly string[] {
  return Array.isArray(value) ? value.map(String) : [];
}

function parseUpkeep({ cleaner, scrub }: Record<string, unknown>): Upkeep | undefined {
  const cleanings = numberIn(cleaner, "passes");
  const scrubbedBytes = numberIn(scrub, "verifiedBytes");
  const damages = numberIn(scrub, "damages");
  return cleanings === undefined || scrubbedBytes === undefined || damages === undefined
    ? undefined
    : { cleanings, scrubbedBytes, damages };
}

function numberIn(value: unknown, name: string): number | undefined {
  const found: unknown =
    typeof value === "object" && value !== null ? Reflect.get(value, name) : undefined;
  return typeof found === "number" ? found : undefined;
}

/** @throws Unhealthy when it is no Millrace broker, or one that does not serve */
export function judgeAnswer(answer: HealthResponse): BrokerHealth {
  switch (answer.kind) {
    case "tls":
      throw new Unhealthy(
        "the port speaks TLS, and was asked in the clear",
        "Use wss:// instead of ws://, or the port of a listener without TLS.",
      );
    case "silent":
      throw new Unhealthy(
        "the port is open, but the program behind it does not respond to HTTP",
        "A TLS port, another protocol, or a broker that hangs waits like this: try wss://, check the port number, and read the broker's log.",
      );
    case "closed":
      throw new Unhealthy(
        "the connection is closed without a response, as Apache Kafka does for other protocols",
        "Check the port: Kafka's default is 9092 too. Millrace clients cannot talk to a Kafka broker.",
      );
    case "other":
      throw new Unhealthy(
        `the response is not HTTP: "${answer.bytes}"`,
        "Another program listens there; check the port, or start the broker with another --port.",
      );
    case "http": {
      const health = parseHealth(answer.body);
      if (health === undefined) {
        throw new Unhealthy(
          `a web server responds (${answer.status}), but it is not a Millrace broker: "${printable(answer.body.trim(), 60)}"`,
          "Check the port; behind a proxy, check where it forwards to, and that it passes /health on.",
        );
      }
      const parsed = Date.parse(answer.date ?? "");
      return checkServing({ ...health, dateMs: Number.isNaN(parsed) ? undefined : parsed });
    }
  }
}

function checkServing(health: BrokerHealth): BrokerHealth {
  if (health.status === "running") {
    return health;
  }
  throw new Unhealthy(
    `the broker is ${health.status}`,
    health.status === "starting"
      ? "It recovers its logs: wait, and try again. Its own output says how far it is."
      : "Read the broker's log, and start it again.",
  );
}

/** A clock that is off by more makes timestamps, retention and `--from 10m` mean something else. */
const SKEW_WARNING_MS = 5_000;
/** `Date` headers have whole seconds. */
const SKEW_RESOLUTION_MS = 1_000;

/** Whether this machine and the broker mean the same by a time. */
export function clockWarning(health: BrokerHealth): { message: string; warning?: string } {
  if (health.dateMs === undefined) {
    return { message: "the broker does not report its time" };
  }
  const skewMs = health.dateMs - Date.now();
  if (Math.abs(skewMs) < SKEW_WARNING_MS + SKEW_RESOLUTION_MS) {
    return { message: "this machine's clock and the broker's agree" };
  }
  const seconds = Math.round(Math.abs(skewMs) / 1000);
  return {
    message: `the broker's clock is ${seconds} s ${skewMs > 0 ? "ahead of" : "behind"} this machine's`,
    warning: "Set both by NTP: timestamps, retention and searches by time go by them.",
  };
}

/** Returns the problems that an operator should look after; undefined without any. */
export function describeHealth(health: BrokerHealth): string | undefined {
  const { isDiskFull, quarantined, uncleanable } = health;
  const words: string[] = [];
  if (isDiskFull) {
    words.push(
      "The broker's disk is full: it refuses records until there is space. Free some, or delete topics.",
    );
  }
  if (quarantined.length > 0) {
    words.push(
      `Partitions are quarantined: ${quarantined.join(", ")}. An in-sync replica on another broker refills each. Without one, run \`millrace log verify\`, then \`millrace log repair\` on the broker's machine.`,
    );
  }
  if (uncleanable.length > 0) {
    words.push(
      `The log cleaner leaves partitions alone: ${uncleanable.join(", ")}. They grow; the broker's output says why.`,
    );
  }
  return words.length === 0 ? undefined : words.join(" ");
}

/** Describes the broker's background work on its logs since the start. */
export function describeUpkeep({ cleanings, damages, scrubbedBytes }: Upkeep): string {
  const found = damages === 0 ? "no damage found" : `${counted(damages, "damaged place")} found`;
  return `${counted(cleanings, "cleaning")} of compacted logs, ${formatBytes(scrubbedBytes)} verified in the background: ${found}`;
}
