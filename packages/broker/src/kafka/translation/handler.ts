// The input and output of the handlers of Kafka's APIs. They translate: the work is done by the
// native handlers, or by what these use, so both protocols share one way to partitions, groups and
// metadata.

import type { ApiName, RequestOf, ResponseInput } from "@millrace/kafka-protocol";
import type { ConnectionCall } from "../../handlers/base/handler.js";
import type { Authorization } from "../../requests/authorization.js";
import type { Operation } from "../../requests/operation.js";
import type { Resource } from "../../security/access.js";

export interface KafkaCall extends ConnectionCall {
  /** The version of the request and of its response. */
  readonly version: number;
  /** Calls back once when the response's records are no longer read. */
  whenSent(release: () => void): void;
  /** Closes the connection once what was answered has left, and logs the reason. */
  disconnect(reason: string): void;
  /** Logs a refusal whose response has no room for its reason. */
  logRefusal(reason: string): void;
  /** Until the login ends, the client's messages are SASL tokens without a header. */
  expectBareTokens(): void;
}

/** Why a request, or a part of it, is refused. */
export interface Problem {
  /** Kafka's. */
  readonly errorCode: number;
  readonly errorMessage: string;
}

/** A list of a request whose entries are authorized one by one. */
interface Entries<N extends ApiName> {
  readonly list: keyof RequestOf<N> & string;
  /** The list of the response that holds their results. */
  readonly answers: keyof ResponseInput<N> & string;
  /** Returns undefined for an entry that needs no permission here. */
  readonly resource: (entry: never) => Resource | undefined;
}

/** Undefined: the client expects no response. */
export type KafkaResponse<N extends ApiName> = ResponseInput<N> | undefined;

/** An API that both protocols have needs the same permissions in both. */
export interface KafkaOperation<N extends ApiName, Services = unknown>
  extends Operation<RequestOf<N>, KafkaResponse<N>, KafkaCall, Services> {
  readonly authorize: Authorization<RequestOf<N>> & { readonly entries?: readonly Entries<N>[] };
  /**
   * Returns the response for an error that `handle` threw, because Kafka has no error for a whole
   * request.
   */
  refuse(request: RequestOf<N>, problem: Problem, version: number): ResponseInput<N>;
}
