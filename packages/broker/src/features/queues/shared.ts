// The part of queues that other features may import.

export { keepingQueues } from "./settings/keeping-queues.js";
export { createdTopicsOf, recordQueue } from "./settings/queue-object.js";
export type { QueueDefaults } from "./settings/queue-settings.js";
export { pageBytesOf, shortenBacklogs } from "./storage/shorten-backlogs.js";
export { countFinished, truncateProgress } from "./storage/truncate-progress.js";
