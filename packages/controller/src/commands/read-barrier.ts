// A round trip through the active controller that changes nothing.

import type { CreateTopicsRequest } from "./topics/create-topics.js";

/**
 * Resolves when a controller that leads a majority has answered. Through a node's own metadata, the
 * image then holds everything that was committed before the call.
 *
 * The barrier travels as an empty `createTopics`, because controllers of every release take that.
 * @throws MillraceError as `submit`
 */
export const readBarrier = (controller: {
  submit(name: "createTopics", request: CreateTopicsRequest): Promise<unknown>;
}): Promise<unknown> => controller.submit("createTopics", { topics: [], validateOnly: true });
