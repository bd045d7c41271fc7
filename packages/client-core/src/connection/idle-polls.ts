// The facts about a connection that an idle reader needs for its long poll. Types only.

import type { NodeId } from "@millrace/protocol";

export interface IdlePolls {
  /**
   * Returns how long an idle reader's request may wait on this connection. Returns undefined if it
   * must poll briefly: there is no connection yet, the broker is too old, or credits are scarce.
   */
  waitMs(nodeId: NodeId, channel: string): number | undefined;
  /** Returns the monotonic time from which the node owes a message, such as a ping's response. */
  dueAtMs(nodeId: NodeId, channel: string): number | undefined;
}
