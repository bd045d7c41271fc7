// A client that speaks Kafka's protocol, one request at a time or many behind each other. Only
// tests import it.

import {
  type ApiName,
  apis,
  decodeResponse,
  encodeRequest,
  type RequestInput,
  type ResponseOf,
} from "@millrace/kafka-protocol";
import type { CloseReason, Connection, Network } from "@millrace/runtime";
import { joined } from "@millrace/runtime";

interface Expected {
  /** Undefined for a bare SASL token. */
  readonly name: ApiName | undefined;
  readonly version: number;
  readonly resolve: (body: unknown) => void;
  readonly reject: (error: Error) => void;
}

export class KafkaClient {
  readonly connection: Connection;
  /** Requests without a response, in their order: Kafka answers in the same. */
  readonly #expected: Expected[] = [];
  #correlationId = 0;
  clientId = "test";
  closed: CloseReason | undefined;

  private constructor(connection: Connection) {
    this.connection = connection;
  }

  static async open(network: Network, url = "tcp://broker:9092"): Promise<KafkaClient> {
    let client: KafkaClient | undefined;
    const limits = { maxFrameBytes: 1 << 28, connectTimeoutMs: 5_000 };
    await network.dial(url, limits, (connection) => {
      const opened = new KafkaClient(connection);
      client = opened;
      return {
        onMessage: (message) => opened.#onMessage(message),
        onClose: (reason) => {
          opened.closed = reason;
          for (const { reject } of opened.#expected.splice(0)) {
            reject(new Error("the broker closed the connection"));
          }
        },
      };
    });
    return client as KafkaClient;
  }

  request<N extends ApiName>(
    name: N,
    body: RequestInput<N>,
    version: number = apis[name].versions.max,
  ): Promise<ResponseOf<N>> {
    return new Promise((resolve, reject) => {
      this.#expected.push({
        name,
        version,
        resolve: resolve as (answer: unknown) => void,
        reject,
      });
      this.tell(name, body, version);
    });
  }

  /** Exchanges SASL tokens without headers, as after SaslHandshake 0. */
  exchange(token: Uint8Array): Promise<Uint8Array> {
    return new Promise((resolve, reject) => {
      const take = (answer: unknown): void => resolve(Uint8Array.from(answer as Uint8Array));
      this.#expected.push({ name: undefined, version: 0, resolve: take, reject });
      this.connection.send([token]);
    });
  }

  /** Sends a request that gets no response. */
  tell<N extends ApiName>(
    name: N,
    body: RequestInput<N>,
    apiVersion: number = apis[name].versions.max,
  ): void {
    const header = { apiVersion, correlationId: ++this.#correlationId, clientId: this.clientId };
    this.connection.send([joined(encodeRequest(name, header, body))]);
  }

  #onMessage(message: Uint8Array): void {
    const expected = this.#expected.shift();
    if (expected !== undefined) {
      const { name, version, resolve } = expected;
      resolve(name === undefined ? message : decodeResponse(name, version, message).body);
    }
  }
}
