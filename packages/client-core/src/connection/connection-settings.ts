// The settings that all connections of a client share, including its credentials.

import type { ResponseOf } from "@millrace/protocol";
import type { ClientRuntime, ConnectionSecurity } from "@millrace/runtime";
import type { BrokerConnection } from "./broker-connection.js";
import type { ClusterIdentity } from "./cluster-identity.js";

export interface ConnectionSettings {
  readonly runtime: ClientRuntime;
  readonly clientId: string | undefined;
  readonly identity: ClusterIdentity;
  readonly connectTimeoutMs: number;
  readonly maxFrameBytes: number;
  readonly connectionMaxIdleMs: number;
  /** All connections from their dial to their close. Closing the client waits for them. */
  readonly live: Set<BrokerConnection>;
  /**
   * Runs after `hello`, before the first request; what it throws ends the connection. Resolves with the time in ms after
   * which it is to run again on the same connection; undefined: never.
   */
  readonly authenticate?:
    | ((step: AuthenticationStep, peer: UnknownPeer) => Promise<number | undefined>)
    | undefined;
  /** This side is a node: `authenticate` finds out who answers, whatever certificate is shown, and large answers are taken. */
  readonly isNode?: boolean | undefined;
}

/** Sends what a mechanism has to say, and resolves with the other side's answer. */
export type AuthenticationStep = (
  mechanism: string,
  authBytes: Uint8Array,
) => Promise<ResponseOf<"authenticate">>;

/** The other side, before it has proved anything. */
export interface UnknownPeer {
  /** Those that it offers. */
  readonly mechanisms: readonly string[];
  readonly security: ConnectionSecurity | undefined;
  /** True when the connection is encrypted or stays on this machine. */
  readonly isPrivate: boolean;
}
