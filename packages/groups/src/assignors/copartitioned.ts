// "copartitioned": one member gets the same partition number of all topics, as joins by key need.
// The assignment is as even and as sticky as that of "uniform".

import type { Assignor } from "./assignor.js";
import { uniform } from "./uniform.js";

export const copartitioned: Assignor = (input) =>
  uniform({ ...input, bundles: [input.topics.map(({ topicId }) => topicId)] });
