// The adapter of Kafka's protocol: decodes a request, executes its operation, encodes the response.

import {
  type ApiName,
  apis,
  decodeRequest,
  encodeResponse,
  encodeResponseSliced,
  type RequestHeader,
  type RequestOf,
} from "@millrace/kafka-protocol";
import { errorCode, isMillraceError } from "@millrace/protocol";
import type { BrokerServices } from "../broker-services.js";
import { sizeOf } from "../network/reply.js";
import { execute } from "../requests/execute.js";
import { hasLongList, runSliced } from "../requests/slices.js";
import type { KafkaApis } from "./kafka-operations.js";
import { problemOf } from "./translation/errors.js";
import type { KafkaCall, KafkaOperation, KafkaResponse } from "./translation/handler.js";
import { identifierProblem } from "./translation/text-limits.js";

export interface ServedRequest {
  /** The response to send; undefined when the client expects none. */
  readonly chunks: readonly Uint8Array[] | undefined;
  /** The connection of a throttled client serves no further request until this resolves. */
  readonly pause?: Promise<unknown> | undefined;
}

/** Kafka's messages list groups, in each of them topics, and in each of those partitions. */
const NESTED = 2;

const isInRange = (name: ApiName, version: number): boolean =>
  version >= apis[name].versions.min && version <= apis[name].versions.max;

/**
 * The API, when it is served in this version; else the connection is closed, as Kafka does: there
 * is no error to send. ApiVersions is served in every version (KIP-511).
 */
export function servedApi(
  served: KafkaApis,
  { apiKey, apiVersion }: RequestHeader,
): ApiName | undefined {
  const name = served.nameOf(apiKey);
  return name === "apiVersions" || (name !== undefined && isInRange(name, apiVersion))
    ? name
    : undefined;
}

export interface KafkaRequest<N extends ApiName> {
  readonly name: N;
  readonly header: RequestHeader;
  readonly message: Uint8Array;
  readonly createCall: (clientId: string | null) => Omit<KafkaCall, "access">;
}

/**
 * Runs the handler up to its first wait, synchronously, unless the request is long or a topic's id is unknown.
 * @throws ProtocolError `INVALID_REQUEST`, only before it returns: the message is malformed
 */
export function serve<N extends ApiName>(
  broker: BrokerServices,
  served: KafkaApis,
  { name, header, message, createCall }: KafkaRequest<N>,
): ServedRequest | Promise<ServedRequest> {
  if (!isInRange(name, header.apiVersion)) {
    return { chunks: unknownVersion(header) };
  }
  const { clientId, body: request } = decodeRequest(name, header.apiVersion, message);
  const operation: KafkaOperation<N, BrokerServices> = served.operation(name);
  type Reply = ServedRequest & { readonly body: KafkaResponse<N> };
  const call = createCall(clientId);
  const encode = (body: KafkaResponse<N>, pause?: Promise<unknown>): Reply | Promise<Reply> => {
    if (body === undefined || !hasLongList(body as object, NESTED)) {
      return { body, chunks: body && encodeResponse(name, header, body), pause };
    }
    const encoded = runSliced(encodeResponseSliced(name, header, body), call.caller.steps());
    return encoded instanceof Promise
      ? encoded.then((chunks) => ({ body, chunks, pause }))
      : { body, chunks: encoded, pause };
  };
  const announce = (
    reply: Reply,
    throttleTimeMs: number,
    pause?: Promise<unknown>,
  ): Reply | Promise<Reply> => {
    const { body } = reply;
    const isUnchanged = body === undefined || throttleTimeMs === 0;
    return isUnchanged ? { ...reply, pause } : encode({ ...body, throttleTimeMs }, pause);
  };
  const refuseSlices = (error: unknown): ((slice: RequestOf<N>) => KafkaResponse<N>) => {
    if (!isMillraceError(error)) {
      broker.runtime.logger.error({ api: name, error }, "a request failed unexpectedly");
    }
    const problem = problemOf(error);
    return (slice) => operation.refuse(slice, problem, header.apiVersion);
  };
  const refuse = (error: unknown): Reply | Promise<Reply> => encode(refuseSlices(error)(request));
  const tooLong = identifierProblem(request);
  if (tooLong !== undefined) {
    call.logRefusal(tooLong.reason);
    return refuse(tooLong);
  }
  return execute(broker, operation, {
    name,
    request,
    call,
    encode,
    refuse,
    refuseSlices,
    announce,
    sizeOf,
    requestBytes: message.length,
    isInOrder: true,
    isLong: hasLongList(request as object, NESTED),
  });
}

/**
 * The versions that there are, in version 0, which every client reads. The request's body is not
 * looked at.
 */
function unknownVersion({ apiKey, correlationId }: RequestHeader): readonly Uint8Array[] {
  const { min: minVersion, max: maxVersion } = apis.apiVersions.versions;
  return encodeResponse(
    "apiVersions",
    { apiVersion: 0, correlationId },
    {
      errorCode: errorCode("UNSUPPORTED_VERSION"),
      apiKeys: [{ apiKey, minVersion, maxVersion }],
    },
  );
}
