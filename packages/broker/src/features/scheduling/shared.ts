// The part of scheduling that other features may import.

export { OwnSchedule } from "./own-schedule.js";
export type { ScheduleChanges, ScheduleEnd, WaitingCopy } from "./schedule-changes.js";
export type { SchedulingShares } from "./schedulers.js";
