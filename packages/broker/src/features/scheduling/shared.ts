// The part of scheduling that other features may import.

export { deliveredAt } from "./delivery/delivered-form.js";
export { enableReplacements } from "./log/enable-labels.js";
export { enclose } from "./log/entry.js";
export { OwnSchedule } from "./mirroring/own-schedule.js";
export type { ScheduleChanges, ScheduleEnd, WaitingCopy } from "./mirroring/schedule-changes.js";
export { asWriter } from "./requests/change-checks.js";
export { admitSentJobs } from "./requests/sent-jobs.js";
export type { SentJob } from "./requests/unique-ids.js";
export type { SchedulingShares } from "./schedulers.js";
export type { SchedulingBroker } from "./services.js";
