// The rule for names that a record does not have. A near miss of a field throws, as does an option of
// another call or library. Any other name is ignored with one warning.

import {
  droppedGuarantee,
  type Guarantees,
  guaranteeProblem,
  mayBeUsersOwn,
  nearMissOf,
  printableName,
  type Warn,
  writeHints,
} from "@millrace/client-core";
import type { ProducerRecord } from "../producer-record.js";
import { Misfit } from "./misfit.js";

/** The optional fields that a record passes on when it is sent again. */
export const optionalFields = [
  "key",
  "partition",
  "headers",
  "timestamp",
  "deliverAt",
  "delayMs",
  "ttlMs",
] as const;

/** A misspelling of these would otherwise go unnoticed. */
const spelledFields = [...optionalFields, "recordId", "replace"] as const;

/** A record that was read can be sent as it is. */
const fieldsOfReadRecords: ReadonlySet<string> = new Set(["attempt", "offset", "untyped"]);

/** A row of an outbox may have these columns, so they are not known to be mistakes. */
const commonColumns: ReadonlySet<string> = new Set(["attempts", "id", "priority"]);

const ofWorker = "the worker sets that: run(handler, { retry: { attempts, backoffMs } })";
const ofRetention = "a record stays for its topic's retention.ms";
const ofRecordId = "an id is a field of the record: send({ topic, value, recordId })";
const noPriorities = "use one topic for each priority, and give the worker priority: true";

/** The options of neighbouring calls and of BullMQ's jobs, each with the advice what to do instead. */
export const jobHints: Readonly<Record<string, string>> = {
  ...writeHints,
  recordId: ofRecordId,
  jobId: ofRecordId,
  deduplication: `${ofRecordId}; add delayMs and replace: true to debounce`,
  attempts: ofWorker,
  backoff: ofWorker,
  priority: noPriorities,
  lifo: noPriorities,
  removeOnComplete: ofRetention,
  removeOnFail: ofRetention,
  repeat: "a schedule repeats a record: admin.schedules.upsert({ id, topic, cron, value })",
};

/** @throws Misfit for a near miss of a field that is not given, for a name with a hint, for `id` in place of `recordId`, and for a guarantee beyond `kept` */
export function checkFields(input: ProducerRecord, warn: Warn, kept?: Guarantees): void {
  for (const name in input) {
    switch (name) {
      case "topic":
      case "key":
      case "value":
      case "partition":
      case "headers":
      case "timestamp":
      case "deliverAt":
      case "delayMs":
      case "ttlMs":
      case "recordId":
      case "replace":
        continue;
    }
    const dropped = droppedGuarantee(input, kept);
    if (dropped !== undefined) {
      throw new Misfit(dropped, guaranteeProblem(dropped));
    }
    const missing = spelledFields.filter((field) => input[field] === undefined);
    const meant = nearMissOf(name, missing);
    if (meant !== undefined) {
      throw new Misfit(name, `unknown field; did you mean ${meant}?`);
    }
    const isData = !["undefined", "function"].includes(typeof input[name as "key"]);
    if (!isData || fieldsOfReadRecords.has(name)) {
      continue;
    }
    if (name === "id" && input.recordId === undefined && !("offset" in input)) {
      throw new Misfit(
        name,
        "unknown field, which drops no repeats; write recordId for that, or leave id out",
      );
    }
    const hint = Object.hasOwn(jobHints, name) ? jobHints[name] : undefined;
    const mayBeOwn = mayBeUsersOwn(name) || commonColumns.has(name) || "offset" in input;
    if (hint !== undefined && !mayBeOwn) {
      throw new Misfit(name, `unknown field; ${hint}`);
    }
    const advice =
      hint ?? `put data into value or headers; there are topic, value, ${spelledFields.join(", ")}`;
    warn(`${printableName(name)}: unknown field of a record; ${advice}`);
  }
}
