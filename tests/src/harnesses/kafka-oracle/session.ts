// One run of one scenario against one broker: its connections, its names, and what it observed.

import { setTimeout as sleep } from "node:timers/promises";
import {
  type ApiName,
  apis,
  decodeResponse,
  encodeRequest,
  type RequestInput,
  type ResponseOf,
} from "@millrace/kafka-protocol";
import { Connection } from "./connection.js";
import { type Json, Normalizer } from "./normalize.js";

/** Kafka or Millrace, on this machine, with the node id 0. */
export interface Server {
  readonly port: number;
  /** Takes SCRAM logins. */
  readonly saslPort: number;
  restart(): Promise<void>;
  stop(): Promise<void>;
}

export interface Scenario {
  readonly name: string;
  /**
   * The scenario runs once for each version of these APIs; an API that lacks the version uses its
   * nearest. All other APIs use their newest.
   */
  readonly apis: readonly ApiName[];
  run(session: Session): Promise<void>;
  /** Goes on after the broker has been restarted. */
  afterRestart?(session: Session): Promise<void>;
}

export interface Observation {
  readonly step: string;
  readonly api: ApiName;
  readonly version: number;
  readonly response: Json;
}

export interface Options<N extends ApiName> {
  readonly version?: number;
  readonly connection?: Connection;
  /** The request is repeated until this holds: both brokers do some work after they respond. */
  readonly until?: (response: ResponseOf<N>) => boolean;
  /** Returns the part of the response that is compared. Default: all of it. */
  readonly view?: (response: ResponseOf<N>) => unknown;
}

const RETRY_TIMEOUT_MS = 30_000;
const RETRY_MS = 10;
/** COORDINATOR_LOAD_IN_PROGRESS, COORDINATOR_NOT_AVAILABLE, NOT_COORDINATOR, CONCURRENT_TRANSACTIONS. */
const transient = /rrorCode":(14|15|16|51)\b/;

export class Session {
  readonly server: Server;
  readonly observations: Observation[] = [];
  readonly #varied: readonly ApiName[];
  readonly #level: number;
  readonly #prefix: string;
  readonly #normalizer: Normalizer;
  readonly #connections: Connection[] = [];
  #main: Promise<Connection> | undefined;

  constructor(
    server: Server,
    run: { readonly apis: readonly ApiName[]; readonly level: number; readonly prefix: string },
  ) {
    this.server = server;
    this.#varied = run.apis;
    this.#level = run.level;
    this.#prefix = run.prefix;
    this.#normalizer = new Normalizer(run.prefix);
  }

  /** Returns a name for a topic, group or user that no other run has. */
  name(short: string): string {
    return this.#prefix + short;
  }

  owns(name: string | null): boolean {
    return name?.startsWith(this.#prefix) === true;
  }

  nameTopic(topicId: string, name: string): void {
    this.#normalizer.nameTopic(topicId, name);
  }

  version(api: ApiName): number {
    const { max, min } = apis[api].versions;
    return this.#varied.includes(api) ? Math.max(min, Math.min(max, this.#level)) : max;
  }

  async connect(port = this.server.port): Promise<Connection> {
    const connection = await Connection.open(port);
    this.#connections.push(connection);
    return connection;
  }

  /** Closes all connections. The next request opens a new one. */
  disconnect(): void {
    for (const connection of this.#connections.splice(0)) {
      connection.close();
    }
    this.#main = undefined;
  }

  /** Sends a request whose response is not compared. Repeats it while a coordinator is not ready. */
  async send<N extends ApiName>(
    api: N,
    request: RequestInput<N>,
    options: Options<N> = {},
  ): Promise<ResponseOf<N>> {
    this.#main ??= this.connect();
    const { connection = await this.#main, until, version = this.version(api) } = options;
    const header = { apiVersion: version, correlationId: 1, clientId: "oracle" };
    const deadline = Date.now() + RETRY_TIMEOUT_MS;
    for (;;) {
      const message = await connection.exchange(encodeRequest(api, header, request));
      if (message === undefined) {
        throw new Error(`the broker closed the connection after ${api} in version ${version}`);
      }
      const { body } = decodeResponse(api, version, message);
      const text = JSON.stringify(body);
      if (!transient.test(text) && (until?.(body) ?? true)) {
        return body;
      }
      if (Date.now() > deadline) {
        throw new Error(`${api} in version ${version} still responds ${text.slice(0, 600)}`);
      }
      await sleep(RETRY_MS);
    }
  }

  /** Sends a request, and keeps its response for the comparison. */
  async compare<N extends ApiName>(
    step: string,
    api: N,
    request: RequestInput<N>,
    options: Options<N> = {},
  ): Promise<ResponseOf<N>> {
    const response = await this.send(api, request, options);
    const { version = this.version(api), view } = options;
    this.observe({ step, api, version }, view === undefined ? response : view(response));
    return response;
  }

  /** Keeps any value for the comparison. */
  observe(place: Omit<Observation, "response">, value: unknown): void {
    if (this.observations.some(({ step }) => step === place.step)) {
      throw new Error(`the scenario has two steps called "${place.step}"`);
    }
    this.observations.push({ ...place, response: this.#normalizer.normalize(value) });
  }
}
