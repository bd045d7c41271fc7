// A mirror as a caller sees it who may describe the cluster, but perhaps not all of its topics.

import type { ResponseOf } from "@millrace/protocol";
import { type HiddenNames, placeholder } from "../../../security/hidden-names.js";

type Description = ResponseOf<"describeMirrors">["mirrors"][number];

/** The mirror's own name and pattern stay, because they belong to the cluster's configuration. */
export function shownMirror(mirror: Description, hidden: HiddenNames): Description {
  const { failure, notes, problems, topics } = mirror;
  return {
    ...mirror,
    topics: topics.map((topic, index) => {
      const { lostTopic, name } = topic;
      const shown = (each: string): string => (hidden.hidesTopic(each) ? placeholder(index) : each);
      return { ...topic, name: shown(name), lostTopic: lostTopic && shown(lostTopic) };
    }),
    problems: problems.map((problem) => {
      const { message, subject } = problem;
      // The subject may be a topic of the source that does not exist here yet.
      const isShown = STEPS.has(subject) || hidden.showsPartition(subject);
      return isShown
        ? { ...problem, message: hidden.text(message) }
        : { ...problem, subject: "", message: hidden.text(message, [subject]) };
    }),
    failure: failure && hidden.text(failure),
    notes: notes?.map((note) => hidden.text(note)),
  };
}

/** The subjects of problems that concern no single topic. */
const STEPS: ReadonlySet<string> = new Set(["", "cuts", "groups", "promotion", "schemas"]);
