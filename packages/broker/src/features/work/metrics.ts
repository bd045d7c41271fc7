// The metrics of groups, from the same figures as health.

import { DEAD_LETTER_MARKS_PREFIX, marksSupersededLetters } from "@millrace/protocol";
import { timeSlices } from "@millrace/runtime";
import { finishedIn } from "../../coordinators/group-lags.js";
import type { MetricsText } from "../../monitoring/metrics-text.js";
import { addVerdict } from "../../monitoring/verdict-metric.js";
import { standingsOf } from "./partition-waits.js";
import {
  coordinatedGroups,
  deletedIn,
  type Place,
  type SurveyedGroup,
  surveyGroups,
} from "./places.js";
import type { WorkBroker } from "./services.js";

const groupStates = ["empty", "assigning", "reconciling", "stable"] as const;
const SLICE_MS = 10;

export async function addGroups(text: MetricsText, broker: WorkBroker): Promise<void> {
  const { clock } = broker.runtime;
  const steps = { next: timeSlices(clock, SLICE_MS) };
  const all = await surveyGroups(broker, coordinatedGroups(broker), { shows: () => true, steps });
  for (const state of groupStates) {
    const { length } = all.filter(({ facts }) => facts.description.state === state);
    text.add("millrace_groups", length, { state });
  }
  for (const group of all) {
    addGroup(text, group, clock.nowMs());
    await steps.next();
  }
}

function addGroup(text: MetricsText, surveyed: SurveyedGroup, nowMs: number): void {
  const { epoch, groupId: group, members, type } = surveyed.facts.description;
  const isQueue = type === "share";
  // A queue's leaders state its waits.
  addVerdict(text, group, isQueue ? [] : standingsOf(surveyed, nowMs).flatMap((it) => it.stated));
  text.add("millrace_group_members", members.length, { group });
  text.add("millrace_group_rebalances_total", epoch, { group });
  const committed = surveyed.places.filter(({ commit }) => commit !== undefined);
  const measured = committed.filter(({ measure }) => measure !== undefined);
  text.add("millrace_group_lag_omitted_partitions", committed.length - measured.length, { group });
  const lagOf = (place: Place): number =>
    Math.max(
      0,
      (place.measure?.lag ?? 0) - (isQueue ? finishedIn(surveyed.facts.progressOf(place)) : 0),
    );
  for (const [topic, places] of Map.groupBy(
    marksSupersededLetters(group) ? [] : measured,
    (it) => it.topic,
  )) {
    const records = places.reduce((sum, place) => sum + lagOf(place), 0);
    text.add("millrace_group_lag_records", records, { group, topic });
    const deleted = places.reduce((sum, place) => sum + deletedIn(place), 0);
    if (deleted > 0 && !isQueue && !group.startsWith(DEAD_LETTER_MARKS_PREFIX)) {
      text.add("millrace_group_deleted_records", deleted, { group, topic });
    }
    const dated = places.flatMap(({ measure: it }) =>
      !it || (it.hasRecord && it.ageMs === null) ? [] : it,
    );
    const seconds = (field: "ageMs" | "waitMs"): number =>
      dated.reduce((most, measure) => Math.max(most, measure[field] ?? 0), 0) / 1000;
    if (dated.length > 0) {
      text.add("millrace_group_lag_seconds", seconds("ageMs"), { group, topic });
    }
    // Open letters wait for an operator, and have an alert of their own.
    if (dated.length > 0 && !isQueue && !group.startsWith(DEAD_LETTER_MARKS_PREFIX)) {
      text.add("millrace_group_waiting_seconds", seconds("waitMs"), { group, topic });
    }
  }
}
