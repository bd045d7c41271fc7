// The settings that only `config set` changes. No start-up configuration has them.

import type { TopicConfigKey } from "@millrace/storage";
import { MIB } from "./broker-key.js";

export type ClusterSettingKey = TopicConfigKey & {
  /** A single broker may have a value of its own. */
  readonly isPerBroker?: true;
};

const moveRate = (documentation: string): ClusterSettingKey => ({
  type: "integer",
  default: String(50 * MIB),
  min: 1,
  max: Number.MAX_SAFE_INTEGER,
  unit: "bytes/s",
  example: String(200 * MIB),
  isPerBroker: true,
  documentation,
});

export const runningKeys = {
  "log.level": {
    type: "choice",
    choices: ["trace", "debug", "info", "warn", "error", "fatal", "silent"],
    default: "info",
    example: "debug",
    isPerBroker: true,
    documentation: "The lowest level that the broker logs. It overrides --log-level.",
  },
  "replica.move.bytes.per.second": moveRate(
    "The most bytes per second that a broker sends for moving replicas, and the most that it receives. In-sync replicas have no limit.",
  ),
  "leader.replication.throttled.rate": moveRate(
    "Overrides replica.move.bytes.per.second for the bytes that a broker sends.",
  ),
  "follower.replication.throttled.rate": moveRate(
    "Overrides replica.move.bytes.per.second for the bytes that a broker receives.",
  ),
  "balancer.enable": {
    type: "choice",
    choices: ["auto", "true", "false"],
    default: "auto",
    example: "true",
    documentation:
      "Whether the cluster balances and repairs itself. auto: yes, unless a release without the balancer founded it.",
  },
  "balancer.settle.ms": {
    type: "integer",
    default: "60000",
    min: 0,
    max: Number.MAX_SAFE_INTEGER,
    unit: "ms",
    example: "300000",
    documentation: "How long every broker must have run before the balancer evens them out.",
  },
  "balancer.repair.after.ms": {
    type: "integer",
    default: "900000",
    min: 1000,
    max: Number.MAX_SAFE_INTEGER,
    unit: "ms",
    example: "3600000",
    documentation: "How long a broker must be down before other brokers rebuild its replicas.",
  },
  "balancer.moves.per.broker": {
    type: "integer",
    default: "2",
    min: 1,
    max: 1000,
    example: "8",
    documentation:
      "The moves that one broker sends or receives at a time. Repairs and full disks get twice as many.",
  },
  "balancer.disk.max.percent": {
    type: "integer",
    default: "85",
    min: 20,
    max: 100,
    example: "90",
    documentation:
      "A disk above this use sheds replicas. A disk receives replicas up to 10 points below it.",
  },
  "balancer.disk.gap.bytes": {
    type: "integer",
    default: String(10 * 1024 * MIB),
    min: 0,
    max: Number.MAX_SAFE_INTEGER,
    unit: "bytes",
    example: String(1024 * MIB),
    documentation:
      "Two brokers exchange replicas if the sizes of their logs differ by more than this, and by a fifth of the mean.",
  },
} satisfies Record<string, ClusterSettingKey>;
