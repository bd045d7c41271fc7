// The part of queues that other features may import.

export type { QueueDefaults } from "./queue-settings.js";
export { countFinished, truncateProgress } from "./truncate-progress.js";
