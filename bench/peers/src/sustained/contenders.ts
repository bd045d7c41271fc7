// The servers of the sustained benchmark, each with its client.

import type { ServerKind } from "../servers/server.js";

export interface Contender {
  readonly name: string;
  readonly server: ServerKind | "floor";
  readonly durability: string;
  /** The client that makes the load. */
  readonly load: "millrace" | "java" | "nats" | "floor";
  /** The built checkout that has Millrace's broker and SDK. Default: this one. */
  readonly root?: string;
}

export const contenders: readonly Contender[] = [
  { name: "millrace", server: "millrace", durability: "sync", load: "millrace" },
  { name: "kafka", server: "kafka", durability: "default", load: "java" },
  { name: "kafka-synced", server: "kafka", durability: "strict", load: "java" },
  { name: "millrace-java", server: "millrace", durability: "sync", load: "java" },
  { name: "millrace-os", server: "millrace", durability: "os", load: "millrace" },
  { name: "nats", server: "nats", durability: "default", load: "nats" },
  { name: "nats-synced", server: "nats", durability: "strict", load: "nats" },
  { name: "floor", server: "floor", durability: "sync", load: "floor" },
];
/** The contenders that `--against` also runs from the other checkout. */
export const compared: ReadonlySet<string> = new Set(["millrace", "millrace-java"]);
