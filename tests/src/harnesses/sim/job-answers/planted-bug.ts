// A planted bug of unique jobs: the queue's leader ignores the delayed jobs that other brokers report.

import type { BrokerOptions } from "@millrace/broker";
import { withMethod } from "../cluster/planted-bugs.js";

export const UNIQUE_BUG = "unique-overlooks-delayed-jobs";

export function overlookingDelayedJobs(parts: BrokerOptions): BrokerOptions {
  const { nodes } = parts;
  if (nodes === undefined) {
    return parts;
  }
  const request: typeof nodes.request = async (nodeId, api, body, options) => {
    const answer = await nodes.request(nodeId, api, body, options);
    return api === "findDelayedJobs"
      ? { ...answer, body: { ...answer.body, holders: [] } }
      : answer;
  };
  return { ...parts, nodes: withMethod(nodes, "request", request) };
}
