// The part of queues that other features may import.

export { createdTopicsOf, recordQueue } from "./control/queue-object.js";
export { pageBytesOf, shortenBacklogs } from "./progress/shorten-backlogs.js";
export { countFinished, truncateProgress } from "./progress/truncate-progress.js";
export type { QueueDefaults } from "./queue-settings.js";
