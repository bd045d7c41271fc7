// The part of scheduling that other features may import.

export { OwnSchedule } from "./mirroring/own-schedule.js";
export type { ScheduleChanges, ScheduleEnd, WaitingCopy } from "./mirroring/schedule-changes.js";
export type { SchedulingShares } from "./schedulers.js";
