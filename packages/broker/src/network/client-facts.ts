// A client's identity and traffic, for operators.

import { printable } from "@millrace/runtime";
import type { BrokerMetrics } from "../monitoring/broker-metrics.js";

type NodeBytes = Pick<BrokerMetrics, "receivedBytes" | "sentBytes">;

export class ClientFacts {
  readonly connectedAtMs: number;
  /** Name and version; empty before it said hello. */
  software = "";
  receivedBytes = 0;
  sentBytes = 0;
  readonly #node: NodeBytes;

  /** `connectedAtMs`: since 1970. `node` counts all its clients. */
  constructor(connectedAtMs: number, node: NodeBytes) {
    this.connectedAtMs = connectedAtMs;
    this.#node = node;
  }

  introduced(software: string): void {
    this.software = printable(software);
  }

  received(bytes: number): void {
    this.receivedBytes += bytes;
    this.#node.receivedBytes += bytes;
  }

  sent(bytes: number): void {
    this.sentBytes += bytes;
    this.#node.sentBytes += bytes;
  }
}
