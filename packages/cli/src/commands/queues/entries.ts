// The catalogue's entries for `millrace queues`.

import type { CatalogueEntry } from "../../catalogue-entry.js";

export const queuesEntries: readonly CatalogueEntry[] = [
  {
    path: ["queues", "list"],
    summary: "list queues with their jobs, pause and limits",
    load: async () => (await import("./queues-list.js")).queuesListCommand,
  },
  {
    path: ["queues", "pause"],
    summary: "stop the delivery of jobs to all workers",
    load: async () => (await import("./queues-settings.js")).queuesPauseCommand,
  },
  {
    path: ["queues", "resume"],
    summary: "end a queue's pause",
    load: async () => (await import("./queues-settings.js")).queuesResumeCommand,
  },
  {
    path: ["queues", "limit"],
    summary: "limit the rate of jobs, or the jobs that run at once",
    load: async () => (await import("./queues-settings.js")).queuesLimitCommand,
  },
  {
    path: ["queues", "prioritize"],
    summary: "start a queue's jobs in the order of their priorities",
    load: async () => (await import("./queues-settings.js")).queuesPrioritizeCommand,
  },
  {
    path: ["queues", "keep-unfinished"],
    summary: "choose whether retention.ms spares unfinished jobs",
    load: async () => (await import("./queues-settings.js")).queuesKeepUnfinishedCommand,
  },
  {
    path: ["queues", "keys"],
    summary: "list the keys that are at the limit per key",
    load: async () => (await import("./queues-keys.js")).queuesKeysCommand,
  },
  {
    path: ["queues", "jobs"],
    summary: "list the jobs in one state",
    load: async () => (await import("./queues-jobs.js")).queuesJobsCommand,
  },
  {
    path: ["queues", "job"],
    summary: "show the state of one job",
    load: async () => (await import("./queues-jobs.js")).queuesJobCommand,
  },
  {
    path: ["queues", "retry"],
    summary: "run failed jobs again, and retrying or delayed ones now",
    load: async () => (await import("./queues-changes.js")).queuesRetryCommand,
  },
  {
    path: ["queues", "notify"],
    summary: "end the waitFor of a job with steps",
    load: async () => (await import("./queue-steps.js")).queuesNotifyCommand,
  },
  {
    path: ["queues", "remove"],
    summary: "remove unfinished jobs, also running ones",
    load: async () => (await import("./queues-changes.js")).queuesRemoveCommand,
  },
  {
    path: ["queues", "clear"],
    summary: "remove all jobs that are not running",
    load: async () => (await import("./queues-changes.js")).queuesClearCommand,
  },
  {
    path: ["queues", "delete"],
    summary: "delete a queue with its jobs, results and dead letters",
    load: async () => (await import("./queues-delete.js")).queuesDeleteCommand,
  },
];
