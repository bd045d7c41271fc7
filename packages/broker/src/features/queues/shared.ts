// The part of queues that other features may import.

export type { HeldJobs, QueueShares } from "./answers/leader/held-jobs.js";
export { hasExpired } from "./jobs/job-expiry.js";
export { factsOf } from "./letters/stored-run.js";
export { createdTopicsOf, recordQueue } from "./settings/queue-object.js";
export { type QueueDefaults, QueueSettings } from "./settings/queue-settings.js";
export { keepingQueues, type QueuesOfTopic } from "./settings/queues-of-topic.js";
export { knownEnd } from "./storage/queue-store.js";
export { pageBytesOf, shortenBacklogs } from "./storage/shorten-backlogs.js";
export {
  countFinished,
  truncateProgress,
} from "./storage/truncate-progress.js";
export { unfinishedRanges } from "./storage/unfinished-jobs.js";
