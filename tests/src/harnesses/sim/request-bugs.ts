// Bugs planted in the requests of all clients. They are for the suites whose users make their own
// clients through the SDK, where no other class can be passed in.

import { ClusterClient } from "@millrace/client-core";
import type { ApiName, RequestOf } from "@millrace/protocol";
import { queueActions } from "@millrace/protocol";
import { oneFurther } from "./cluster/planted-bugs.js";
import { replacing } from "./queues/witness.js";
import type { Suite } from "./suite.js";

type RequestBug = { readonly [Name in ApiName]?: (body: RequestOf<Name>) => RequestOf<Name> };

const creatingWith = (config: Readonly<Record<string, string>>): RequestBug => ({
  createTopics: (body) => ({
    ...body,
    topics: body.topics.map((topic) => ({ ...topic, config: { ...topic.config, ...config } })),
  }),
});

const bugs = {
  "commits-a-running-record": { offsetCommit: oneFurther },
  "takes-a-failure-for-a-success": {
    queueAcknowledge: replacing(queueActions.release, queueActions.accept),
  },
  "ignores-the-clusters-retention": creatingWith({ "retention.ms": "604800000" }),
  "states-no-waits": { consumerGroupHeartbeat: (body) => ({ ...body, waits: [] }) },
  // Only the twins that wait get beyond this window.
  "forgets-ids-early": creatingWith({ "deduplication.window.ms": "8000" }),
} satisfies Record<string, RequestBug>;

/** Gives a suite without bugs of its own this one. */
export function withRequestBug(
  name: keyof typeof bugs,
  suite: Omit<Suite, "bugs" | "plantedSeedsMax">,
): Suite {
  const { prototype } = ClusterClient;
  const request = Reflect.get(prototype, "request");
  const bug: RequestBug = bugs[name];
  const altered: typeof request = function (this: ClusterClient, target, api, body, options) {
    return Reflect.apply(request, this, [target, api, bug[api]?.(body) ?? body, options]);
  };
  const run: Suite["run"] = async (options) => {
    prototype.request = options.bug === name ? altered : request;
    try {
      return await suite.run(options);
    } finally {
      prototype.request = request;
    }
  };
  return { ...suite, bugs: [name], plantedSeedsMax: 20, run };
}
