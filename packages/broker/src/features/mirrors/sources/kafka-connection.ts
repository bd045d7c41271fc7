// One connection to a broker of Apache Kafka: versions, login, and requests in order.

import { SCRAM_MECHANISM, ScramLogin, textBytes } from "@millrace/client-core";
import {
  type ApiName,
  apis,
  decodeResponse,
  encodeRequest,
  type RequestInput,
  type ResponseOf,
} from "@millrace/kafka-protocol";
import { MillraceError, reasonOf } from "@millrace/protocol";
import type { AbortSignalLike, Compute, Connection, ServerRuntime } from "@millrace/runtime";
import { SCRAM_SHA_512_MECHANISM } from "../../../security/scram-hashes.js";
import { demandSuccess } from "../../cluster-requests.js";
import { networkFor, type RemoteSettings } from "./settings.js";
import { CLIENT_ID, FRAME_BYTES_MAX, REQUEST_TIMEOUT_MS } from "./source.js";

/** Later versions of these requests have another shape. */
const newestUsed: { readonly [N in ApiName]?: number } = { offsetFetch: 7, produce: 12 };

interface Pending {
  resolve(message: Uint8Array): void;
  reject(error: Error): void;
}

export class KafkaConnection {
  readonly #runtime: ServerRuntime;
  readonly #url: string;
  /** Kafka responds in the order of the requests. */
  readonly #pending: Pending[] = [];
  /** The broker's newest version of each API, by key. */
  #versions = new Map([[apis.apiVersions.key, 0]]);
  #connection: Connection | undefined;
  #correlationId = 0;

  constructor(runtime: ServerRuntime, url: string) {
    this.#runtime = runtime;
    this.#url = url;
  }

  get isOpen(): boolean {
    return this.#connection?.isOpen === true;
  }

  /** Connects and logs in. */
  async open(settings: RemoteSettings, signal: AbortSignalLike): Promise<this> {
    const options = {
      maxFrameBytes: FRAME_BYTES_MAX,
      connectTimeoutMs: REQUEST_TIMEOUT_MS,
      signal,
    };
    this.#connection = await networkFor(this.#runtime.network, settings)
      .dial(this.#url, options, () => ({
        onMessage: (message) => this.#pending.shift()?.resolve(message),
        onClose: ({ error }) => {
          const cause = error?.message ?? "it may be down, or require TLS or a login";
          this.close(new MillraceError("NETWORK_EXCEPTION", `${this.#url} hung up: ${cause}`));
        },
      }))
      .catch((cause: unknown) => {
        throw new MillraceError("CONNECTION_FAILED", reasonOf(cause), { cause });
      });
    try {
      const { apiKeys } = await this.request("apiVersions", {});
      this.#versions = new Map(apiKeys.map(({ apiKey, maxVersion }) => [apiKey, maxVersion]));
      await this.#logIn(settings);
      return this;
    } catch (error) {
      this.close();
      throw error;
    }
  }

  async request<N extends ApiName>(
    name: N,
    body: RequestInput<N>,
    timeoutMs = REQUEST_TIMEOUT_MS,
  ): Promise<ResponseOf<N>> {
    const { key, versions } = apis[name];
    const apiVersion = Math.min(newestUsed[name] ?? versions.max, this.#versions.get(key) ?? -1);
    if (apiVersion < versions.min) {
      throw new MillraceError("UNSUPPORTED_VERSION", `${this.#url} is too old for ${name}`);
    }
    if (!this.isOpen) {
      throw new MillraceError("NETWORK_EXCEPTION", `the connection to ${this.#url} is closed`);
    }
    const header = { apiVersion, correlationId: ++this.#correlationId | 0, clientId: CLIENT_ID };
    const chunks = encodeRequest(name, header, body);
    const timer = this.#runtime.clock.setTimer(timeoutMs, () => {
      const message = `${this.#url} did not respond to ${name} within ${timeoutMs} ms`;
      this.close(new MillraceError("REQUEST_TIMED_OUT", message));
    });
    const response = await new Promise<Uint8Array>((resolve, reject) => {
      this.#pending.push({ resolve, reject });
      this.#connection?.send(chunks);
    }).finally(() => timer.cancel());
    return decodeResponse(name, apiVersion, response).body;
  }

  close(error: Error = new MillraceError("CLOSED")): void {
    const pending = this.#pending.splice(0);
    this.#connection?.terminate();
    for (const { reject } of pending) {
      reject(error);
    }
  }

  async #logIn({ credentials }: RemoteSettings): Promise<void> {
    const { password = null, username = null } = credentials ?? {};
    if (username === null || password === null) {
      return;
    }
    const mechanism = credentials?.mechanism ?? SCRAM_MECHANISM;
    const { errorCode, mechanisms } = await this.request("saslHandshake", { mechanism });
    const offered = mechanisms.join(", ") || "no login";
    demandSuccess([
      { errorCode, errorMessage: `${this.#url} offers ${offered}, not ${mechanism}` },
    ]);
    const step = async (_: string, authBytes: Uint8Array) => {
      const response = await this.request("saslAuthenticate", { authBytes });
      demandSuccess([response]);
      return response;
    };
    if (mechanism === "PLAIN") {
      await step(mechanism, textBytes(`\0${username}\0${password}`));
      return;
    }
    const { compute, random } = this.#runtime;
    const hashes = mechanism === SCRAM_SHA_512_MECHANISM ? withSha512(compute) : compute;
    const peer = { mechanisms: [SCRAM_MECHANISM], security: undefined, isPrivate: false };
    await new ScramLogin({ username, password }, { compute: hashes, random }).run(step, peer);
  }
}

/** SCRAM-SHA-512 is the same exchange as SCRAM-SHA-256, over other hash functions. */
function withSha512(compute: Compute): Compute {
  if (compute.sha512 === undefined) {
    throw new MillraceError("UNSUPPORTED_SASL_MECHANISM", "this broker's runtime has no SHA-512");
  }
  const { digest, hmac, pbkdf2 } = compute.sha512;
  return { ...compute, sha256: digest, hmacSha256: hmac, pbkdf2Sha256: pbkdf2 };
}
