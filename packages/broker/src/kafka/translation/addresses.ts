// Where Kafka's clients reach the brokers: host and port of the addresses that Millrace's clients
// are told.

import type { Needs } from "../../broker-services.js";
import { brokerEntries } from "../../handlers/cluster/metadata.js";
import type { Call } from "../../requests/operation.js";

type Services = Needs<"advertisedUrl" | "controller" | "nodeId">;

export interface BrokerAddress {
  readonly nodeId: number;
  readonly host: string;
  readonly port: number;
  readonly rack: string | null;
}

const authority = /^(ws|wss):\/\/(\[[^\]]*\]|[^:/]*)(?::(\d+))?/;

export function hostAndPort(url: string): { host: string; port: number } {
  const [, scheme, host = "", port] = authority.exec(url) ?? [];
  return {
    host: host.replace(/^\[|\]$/g, ""),
    port: port === undefined ? (scheme === "wss" ? 443 : 80) : Number(port),
  };
}

export function brokerAddresses(broker: Services, call: Call): BrokerAddress[] {
  return brokerEntries(broker, call).map(({ nodeId, url, rack }) => ({
    nodeId,
    ...hostAndPort(url),
    rack,
  }));
}
