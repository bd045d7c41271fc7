// The broker's membership in its cluster: its registration, and the metrics of the quorum.

import type { ClusterMetadata } from "@millrace/controller";
import { ConfigurationKeeper } from "@millrace/controller";
import type { MetricsText } from "../monitoring/metrics-text.js";
import type { Part, PartContext } from "./part.js";

const REGISTRATION_INTERVAL_MS = 2_000;
const CONFIGURATION_INTERVAL_MS = 5_000;

export function membershipPart({ controller, registration, runtime }: PartContext): Part {
  const keeper = new ConfigurationKeeper(runtime.clock, controller);
  const register = {
    name: "registration",
    intervalMs: REGISTRATION_INTERVAL_MS,
    run: () => registration.attempt(),
  };
  const shareConfiguration = {
    name: "configuration report",
    intervalMs: CONFIGURATION_INTERVAL_MS,
    run: () => keeper.round(),
  };
  return {
    timers: [...(registration.isDone ? [] : [register]), shareConfiguration],
    metrics(text) {
      text.add("millrace_controller_silent", registration.isControllerSilent ? 1 : 0);
      addQuorum(text, controller);
    },
  };
}

function addQuorum(text: MetricsText, { quorum, storedOffset }: ClusterMetadata): void {
  const { endOffset, progress, term, voters } = quorum;
  const isLeader = progress.length > 0;
  const reached = voters.map(
    ({ nodeId }) => progress.find((known) => known.nodeId === nodeId)?.matchedOffset ?? 0,
  );
  text.add("millrace_raft_is_leader", isLeader ? 1 : 0);
  text.add("millrace_raft_term", term);
  text.add("millrace_raft_voters", voters.length);
  text.add("millrace_raft_commit_offset", storedOffset);
  text.add(
    "millrace_raft_voter_lag_records",
    isLeader ? endOffset - Math.min(endOffset, ...reached) : 0,
  );
}
