// An object store on S3's REST API. aws4fetch signs the requests.

import { createHash } from "node:crypto";
import { setImmediate as nextTurn } from "node:timers/promises";
import { AwsV4Signer } from "aws4fetch";
import { toError } from "../../errors.js";
import {
  type ByteRange,
  checkKey,
  checkPrefix,
  type ObjectStore,
  ObjectStoreError,
  type StoredObject,
} from "../../object-store.js";
import type { AbortSignalLike } from "../../platform.js";
import { nodeClock } from "../node-clock.js";
import { type Transfer, type TransferResult, transfer } from "./http-transfer.js";
import type { CredentialSource } from "./s3-credentials.js";
import { parseListing, responseError, skewedTimeOf } from "./s3-responses.js";

export interface S3Options {
  /** The bucket's address, without a final slash. */
  readonly bucketUrl: string;
  /** Precedes every key; empty, or with a final slash. */
  readonly prefix: string;
  readonly region: string;
  readonly credentials: CredentialSource;
  readonly signal?: AbortSignalLike | undefined;
  /** The limit for one request with all its attempts. Default two minutes. */
  readonly timeoutMs?: number;
  /** The silence after which a first attempt is given up. It doubles with each. Default 10 seconds. */
  readonly silenceMs?: number;
  /** A variable of the environment that names a proxy. The client does not use it. */
  readonly proxyVariable?: string | undefined;
  /** The keys in one page of a listing. Default 1,000, which is S3's limit. */
  readonly pageKeys?: number;
}

interface S3Request {
  readonly method: "GET" | "PUT" | "DELETE";
  readonly url: string;
  readonly headers?: Record<string, string>;
  readonly body?: Uint8Array;
  readonly into?: Uint8Array | undefined;
}

const ATTEMPTS = 4;
const BACKOFF_MS = 100;
const HASHED_BYTES_PER_TURN = 256 * 1024;
const PARTIAL_CONTENT = 206;
const RANGE_NOT_SATISFIABLE = 416;

const decoder = new TextDecoder();

async function md5(bytes: Uint8Array): Promise<string> {
  const hash = createHash("md5");
  for (let at = 0; at < bytes.length; at += HASHED_BYTES_PER_TURN) {
    hash.update(bytes.subarray(at, at + HASHED_BYTES_PER_TURN));
    await nextTurn();
  }
  return hash.digest("base64");
}

/** A provider of logins may wait for minutes, so the request's limit covers it too. */
function beforeAbort<T>(login: Promise<T> | T, signal: AbortSignal, action: string): Promise<T> {
  return new Promise((resolve, reject) => {
    const onAbort = (): void => {
      const message = `${action}: the login did not arrive: ${toError(signal.reason).message}`;
      reject(new ObjectStoreError("UNAVAILABLE", message, { cause: signal.reason }));
    };
    if (signal.aborted) {
      onAbort();
    }
    signal.addEventListener("abort", onAbort, { once: true });
    Promise.resolve(login)
      .then(resolve, reject)
      .finally(() => signal.removeEventListener("abort", onAbort));
  });
}

export class S3ObjectStore implements ObjectStore {
  readonly #options: S3Options;
  readonly #signingKeys = new Map<string, ArrayBuffer>();
  readonly #inFlight = new Set<AbortController>();
  /** How far the store's clock is ahead of this machine's. Signatures use the store's time. */
  #skewMs = 0;

  constructor(options: S3Options) {
    this.#options = options;
    const abortAll = (): void => {
      for (const request of this.#inFlight) {
        request.abort(options.signal?.reason);
      }
    };
    options.signal?.addEventListener("abort", abortAll, { once: true });
  }

  /** Stores check `Content-MD5`; some of them accept a wrong signed SHA-256. */
  async put(key: string, body: Uint8Array): Promise<void> {
    const url = this.#urlOf(key);
    await this.#send({ method: "PUT", url, body, headers: { "content-md5": await md5(body) } });
  }

  async get(key: string, range?: ByteRange): Promise<Uint8Array> {
    const url = this.#urlOf(key);
    if (range === undefined) {
      return (await this.#send({ method: "GET", url })).bytes;
    }
    const end = range.position + range.length;
    const headers = { range: `bytes=${range.position}-${end - 1}` };
    const { bytes, status } = await this.#send({ method: "GET", url, headers, into: range.into });
    if (status === RANGE_NOT_SATISFIABLE) {
      return new Uint8Array(0);
    }
    return status === PARTIAL_CONTENT ? bytes : bytes.subarray(range.position, end);
  }

  async *list(prefix: string): AsyncIterable<StoredObject> {
    const { bucketUrl, pageKeys = 1000, prefix: root } = this.#options;
    const encoded = encodeURIComponent(root + checkPrefix(prefix));
    const first = `${bucketUrl}/?list-type=2&max-keys=${pageKeys}&prefix=${encoded}`;
    let url: string | undefined = first;
    while (url !== undefined) {
      const page = parseListing(decoder.decode((await this.#send({ method: "GET", url })).bytes));
      const token = page?.nextToken;
      const next = token && `${first}&continuation-token=${encodeURIComponent(token)}`;
      if (page === undefined || next === url) {
        const message = `cannot list ${bucketUrl}/${root}${prefix}: the response is not a listing`;
        throw new ObjectStoreError("UNAVAILABLE", message);
      }
      yield* page.objects.map((object) => ({ ...object, key: object.key.slice(root.length) }));
      url = next;
    }
  }

  async delete(key: string): Promise<void> {
    await this.#send({ method: "DELETE", url: this.#urlOf(key) }).catch((error: unknown) => {
      if (!(error instanceof ObjectStoreError && error.code === "NOT_FOUND")) {
        throw error;
      }
    });
  }

  #urlOf(key: string): string {
    return `${this.#options.bucketUrl}/${checkKey(this.#options.prefix + key)}`;
  }

  /** Repeats a request that was throttled, lost or silent, with exponential backoff. */
  async #send(request: S3Request): Promise<TransferResult> {
    const { signal, silenceMs = 10_000, timeoutMs = 120_000 } = this.#options;
    const controller = new AbortController();
    const timer = nodeClock.setTimer(timeoutMs, () =>
      controller.abort(new Error(`no response within ${timeoutMs} ms`)),
    );
    if (signal?.aborted) {
      controller.abort(signal.reason);
    }
    this.#inFlight.add(controller);
    try {
      for (let attempt = 1; ; attempt++) {
        try {
          return await this.#attempt(request, {
            signal: controller.signal,
            silenceMs: silenceMs * 2 ** (attempt - 1),
          });
        } catch (error) {
          const isTransient = error instanceof ObjectStoreError && error.code === "UNAVAILABLE";
          if (!isTransient || attempt === ATTEMPTS || controller.signal.aborted) {
            throw error;
          }
        }
        await nodeClock.sleep(BACKOFF_MS * 2 ** attempt * (0.5 + Math.random() / 2));
      }
    } finally {
      timer.cancel();
      this.#inFlight.delete(controller);
    }
  }

  async #attempt(
    { body, into, ...request }: S3Request,
    limits: Pick<Transfer, "signal" | "silenceMs">,
  ): Promise<TransferResult> {
    const { credentials, proxyVariable, region } = this.#options;
    const action = `cannot ${request.method} ${request.url.split("?")[0]}`;
    const given = await beforeAbort(credentials(), limits.signal, action);
    const login = { ...given, region, service: "s3", cache: this.#signingKeys };
    const datetime = new Date(Date.now() + this.#skewMs).toISOString().replace(/[:-]|\.\d+/g, "");
    const { headers, method, url } = await new AwsV4Signer({
      ...request,
      ...login,
      datetime,
    }).sign();
    const signed = { method, url, headers: Object.fromEntries(headers), body, into, ...limits };
    const response = await transfer(signed).catch((cause: unknown) => {
      // A host with several addresses fails with an AggregateError, which has only a code.
      const { code, message } = toError(cause) as NodeJS.ErrnoException;
      const hint = proxyVariable
        ? `. Millrace ignores ${proxyVariable}: allow direct connections to the store`
        : "";
      throw new ObjectStoreError("UNAVAILABLE", `${action}: ${message || code}${hint}`, { cause });
    });
    const { bytes, status } = response;
    if (status >= 300 && !(status === RANGE_NOT_SATISFIABLE && headers.has("range"))) {
      const xml = decoder.decode(bytes.subarray(0, 8192));
      const failure = { status, headers: response.headers, xml };
      const storeTimeMs = skewedTimeOf(failure);
      this.#skewMs = storeTimeMs === undefined ? this.#skewMs : storeTimeMs - Date.now();
      throw responseError(action, failure, region);
    }
    return response;
  }
}
