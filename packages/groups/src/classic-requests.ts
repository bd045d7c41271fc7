// The requests of members of classic groups: Kafka's JoinGroup, SyncGroup and Heartbeat. Protocols,
// metadata and assignments are the clients' own affair.

import type { ClassicProtocol } from "./state/group-state.js";

export interface ClassicJoin {
  readonly groupId: string;
  /** "": the member has none yet. */
  readonly memberId: string;
  /** `group.instance.id`; null: none. */
  readonly instanceId: string | null;
  /** How the ids of new members begin: the client's name, mostly. */
  readonly clientPrefix?: string | undefined;
  readonly sessionTimeoutMs: number;
  readonly rebalanceTimeoutMs: number;
  /** "consumer", "connect", ... */
  readonly protocolType: string;
  /** The best first. */
  readonly protocols: readonly ClassicProtocol[];
  /**
   * A new member gets its id first and joins with it. Otherwise a lost response would leave an
   * orphaned member.
   */
  readonly requiresKnownMember: boolean;
  /** The client understands `skipsAssignment` (KIP-814). Default false. */
  readonly canSkipAssignment?: boolean;
}

export interface ClassicJoined {
  /** Only `memberId` means anything: join again with it. */
  readonly error?: "MEMBER_ID_REQUIRED" | undefined;
  readonly generationId: number;
  readonly protocolType: string;
  readonly protocolName: string;
  /** The member that assigns the partitions. */
  readonly leaderId: string;
  readonly memberId: string;
  /** The leader has restarted, and the assignment stays as it is. */
  readonly skipsAssignment?: boolean;
  /** All of them, for the leader; empty for the others. */
  readonly members: readonly {
    readonly memberId: string;
    readonly instanceId: string | null;
    readonly metadata: Uint8Array;
  }[];
}

/** A member of a generation, in each request after it has joined. */
export interface ClassicMemberName {
  readonly groupId: string;
  readonly generationId: number;
  readonly memberId: string;
  readonly instanceId: string | null;
}

export interface ClassicSync extends ClassicMemberName {
  /** The protocol that the member believes the group has, if it sends one (KIP-559). */
  readonly protocolType?: string | null;
  readonly protocolName?: string | null;
  /** From the leader; empty from the others. */
  readonly assignments: readonly { readonly memberId: string; readonly assignment: Uint8Array }[];
}

export interface ClassicSynced {
  readonly protocolType: string;
  readonly protocolName: string;
  readonly assignment: Uint8Array;
}

/** For operators. */
export interface ClassicDescription {
  readonly protocolType: string;
  readonly protocolName: string;
  readonly members: readonly {
    readonly memberId: string;
    readonly instanceId: string | null;
    readonly metadata: Uint8Array;
    readonly assignment: Uint8Array;
  }[];
}
