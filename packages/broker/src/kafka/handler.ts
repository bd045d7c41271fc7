// The input and output of the handlers of Kafka's APIs. They translate: the work is done by the
// native handlers, or by what these use, so both protocols share one way to partitions, groups and
// metadata.

import type { ApiName, RequestOf, ResponseInput } from "@millrace/kafka-protocol";
import type { BrokerServices } from "../broker-services.js";
import type { Call } from "../handlers/handler.js";

export interface KafkaCall extends Call {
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

type MaybePromise<T> = T | Promise<T>;

export interface KafkaHandler<N extends ApiName> {
  /** undefined: the client expects no response. */
  serve(
    broker: BrokerServices,
    request: RequestOf<N>,
    call: KafkaCall,
  ): MaybePromise<ResponseInput<N> | undefined>;
  /**
   * Returns the response for an error that `serve` threw, because Kafka has no error for a whole
   * request.
   */
  refuse(request: RequestOf<N>, problem: Problem, version: number): ResponseInput<N>;
}
