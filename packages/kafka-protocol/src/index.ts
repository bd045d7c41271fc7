/**
 * Apache Kafka's own messages, read and written. Pure; runs anywhere.
 * @packageDocumentation
 */

export type { Api } from "./api.js";
export { apis } from "./apis.js";
export { decodeConsumerAssignment, encodeConsumerAssignment } from "./consumer-assignment.js";
export {
  type ApiName,
  decodeRequest,
  decodeResponse,
  encodeRequest,
  encodeResponse,
  encodeResponseSliced,
  type RequestHeader,
  type RequestInput,
  type RequestOf,
  type ResponseInput,
  type ResponseOf,
  readRequestHeader,
} from "./frame.js";
export { ELEMENTS_MAX } from "./reader.js";
export { NO_UUID } from "./types.js";
