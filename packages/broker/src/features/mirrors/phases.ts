// The states of a mirror and the phases of its topics, with their transitions. An operator changes
// the state, and the planner then moves each topic through its phases. docs/internals/architecture.md
// defines the words.

import type { MetadataImage } from "@millrace/controller";
import { blankEntry, type Mirror, type MirroredTopic, mirroredTopics } from "@millrace/controller";
import type { RequestOf, TopicId } from "@millrace/protocol";
import { assertInvariant } from "@millrace/runtime";

type Action = RequestOf<"alterMirror">["action"];
type State = Mirror["state"];
type Phase = MirroredTopic["phase"];

/** The state that each action leads to, by the state before it. Other states refuse the action. */
const nextStates: { readonly [A in Action]?: { readonly [S in State]?: State } } = {
  pause: { running: "paused", paused: "paused" },
  resume: { running: "running", paused: "running", draining: "running" },
  promote: {
    running: "draining",
    paused: "draining",
    draining: "draining",
    promoting: "promoting",
    promoted: "promoted",
  },
  promoteNow: {
    running: "promoting",
    paused: "promoting",
    draining: "promoting",
    promoting: "promoting",
    promoted: "promoted",
  },
  alter: { running: "running", paused: "paused", draining: "draining" },
  delete: { running: "deleting", paused: "deleting", promoting: "deleting", deleting: "deleting" },
};

/** The phases that may follow each phase, with the event that leads there. */
const nextPhases: { readonly [From in Phase]: { readonly [To in Phase]?: string } } = {
  copying: {
    writable: "a promotion",
    sealing: "a promotion that finds open transactions",
    saving: "a consistent promotion, which first rewinds the copy",
  },
  sealing: { writable: "the last open transaction has ended" },
  writable: { blocked: "the planned promotion of a copy", saving: "a reversal" },
  blocked: { writable: "the end of the block", saving: "a reversal" },
  saving: { cutting: "the lost topic has all lost records" },
  cutting: { copying: "the logs are truncated, and the groups are rewound" },
  receiving: { writable: "the lost records have arrived, or their topic was deleted" },
};

/** Returns undefined if the state refuses the action. */
export const stateAfter = (action: Action, state: State): State | undefined =>
  nextStates[action]?.[state];

export function assertTransition(topicId: TopicId, from: Phase, to: Phase): void {
  const isListed = from === to || to in nextPhases[from];
  assertInvariant(isListed, "a topic changes its phase by the table", { topicId, from, to });
}

/** Records arrive from the source. */
export const isCopying = ({ state }: Mirror): boolean =>
  state === "running" || state === "draining";

/** Copying has stopped, and the topics are becoming writable. */
export const isEnding = ({ state }: Mirror): boolean =>
  state === "promoting" || state === "deleting";

/** The mirror only records a promotion or a block, and has no workers. */
export const isInactive = ({ state }: Mirror): boolean =>
  state === "promoted" || state === "blocked";

/** The topic's records are this cluster's own, and follow no source. */
export const isOriginal = ({ phase }: MirroredTopic): boolean =>
  phase === "writable" || phase === "blocked";

/** A topic that no mirror has touched counts as writable. */
export const entryOf = (image: MetadataImage, topicId: TopicId): MirroredTopic =>
  mirroredTopics(image).get(topicId) ?? { ...blankEntry, phase: "writable" };
