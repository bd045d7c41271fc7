// Bugs that each undo one rule by which a faulty disk destroys nothing.

import type { RegisterBrokerRequest } from "@millrace/controller";
import { asking, type Planted, submitting } from "../cluster/planted-bugs.js";

export const diskBugs: Readonly<Record<string, Planted>> = {
  "truncates-for-a-shorter-leader": {
    changeBroker: asking("compareLogs", (body) => ({
      ...body,
      partitions: body.partitions.map((question) => ({ ...question, hasMore: false })),
    })),
  },
  "hides-the-evidence-of-damage": {
    changeBroker: submitting<RegisterBrokerRequest>("registerBroker", (request) => ({
      ...request,
      damagedLogs: [],
    })),
  },
  "trusts-an-epoch-that-was-used-twice": {
    changeBroker: asking("compareLogs", (body) => ({
      ...body,
      partitions: body.partitions.map(({ lastBatch, ...question }) => ({
        ...question,
        lastBatch: lastBatch && { ...lastBatch, crc: -1 },
      })),
    })),
  },
  "keeps-quiet-about-a-loss": {
    changeBroker: submitting("reportLosses", () => ({ added: [], erased: [] })),
  },
};
