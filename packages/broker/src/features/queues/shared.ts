// The part of queues that other features may import.

export { countFinished, cutProgress } from "./cut-progress.js";
export type { QueueDefaults } from "./queue-settings.js";
