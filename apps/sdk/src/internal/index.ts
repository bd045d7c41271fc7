/**
 * Names that only Millrace's own packages use. They may change in any release.
 * @packageDocumentation
 */
export { QueueRecord, type Section, stopIfRunHasEnded } from "@millrace/client-consumer";
export { closeLimit, withClientDefaults } from "@millrace/client-core";
export { Client } from "../client.js";
export { KeyLog } from "../keys/key-log.js";
export { keyOn } from "../keys/key-on.js";
export { EncodedResult, resultSerdeOf } from "../queue/encoded-result.js";
export type { JobsOfId, KnownJob } from "../queue/jobs-of-id.js";
export { Queue } from "../queue/queue.js";
export { noSteps } from "../queue/steps/job-steps.js";
export { type Runs, runsOn } from "../queue/steps/runs-on.js";
export { decodeValue, encodeValue } from "../queue/steps/values.js";
export {
  type PartSchema,
  SchemaNeeded,
  type TopicPart,
  topicPart,
} from "../typed/registered-serde.js";
export { registryOptions, schemasOf } from "../typed/schema-ids.js";
export { serdeLike, toSerde } from "../typed/serde.js";
export { isSerialized, resolveTopic, type TopicCodecs } from "../typed/topic.js";
