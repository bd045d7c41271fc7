// The requests of a queue's leader about delayed unique jobs.

import type { NativeOperation } from "../../../handlers/base/handler.js";
import { inTime, type SchedulingBroker } from "../services.js";
import { demandRoom } from "./envelope-check.js";
import { readSentJobs } from "./sent-jobs.js";

export const findDelayedJobs: NativeOperation<"findDelayedJobs", SchedulingBroker> = {
  authorize: { callers: "nodes" },
  audit: "none",
  quota: "exempt",
  async handle(broker, request) {
    const { unique } = await broker.schedulers.of(request.partition);
    return { body: await inTime(broker, unique.find(request)) };
  },
};

export const storeDelayedJobs: NativeOperation<"storeDelayedJobs", SchedulingBroker> = {
  authorize: { callers: "nodes" },
  audit: "none",
  quota: "exempt",
  async handle(broker, request, { records }) {
    const { unique } = await broker.schedulers.of(request.partition);
    demandRoom(broker, request.partition);
    // The write may outlast the request's buffer.
    const jobs = await readSentJobs(broker.runtime, request.topicId, new Uint8Array(records));
    return { body: { stored: await inTime(broker, unique.store(request, jobs)) } };
  },
};
