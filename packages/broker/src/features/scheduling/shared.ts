// The part of scheduling that other features may import.

export { OwnSchedule } from "./mirroring/own-schedule.js";
export type { ScheduleChanges, ScheduleEnd, WaitingCopy } from "./mirroring/schedule-changes.js";
export { asWriter } from "./requests/change-checks.js";
export type { SchedulingShares } from "./schedulers.js";
