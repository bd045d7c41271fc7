// The contract for plain HTTP: bounded request bodies, and streamed responses with backpressure and
// an end signal.

import type { HttpRequest, HttpResponse } from "../../http.js";
import type { Listener, ListenOptions } from "../../network.js";
import { type AbortSignalLike, createTextDecoder } from "../../platform.js";
import {
  type ContractHarness,
  caseRunner,
  patternBytes,
  rejectionOf,
  sameBytes,
  type TestFramework,
} from "./harness.js";
import { listenWith, type NetworkSubject, until, urlOf } from "./network-subject.js";

/** A listening network, with an HTTP client that reaches it. */
export interface HttpSubject extends NetworkSubject {
  /** A response without a declared length arrives as `stream`, which reads only when pulled. */
  request(url: string, options?: { method?: string; body?: Uint8Array }): Promise<HttpResponse>;
}

type Chunk = string | Uint8Array;

const textOf = (chunk: Chunk): string =>
  typeof chunk === "string" ? chunk : createTextDecoder().decode(chunk);

async function wholeText({ body, stream }: HttpResponse): Promise<string> {
  let text = textOf(body);
  for await (const chunk of stream ?? []) {
    text += textOf(chunk);
  }
  return text;
}

/** Yields one chunk, and ends when the signal aborts. */
async function* idleStream(signal: AbortSignalLike | undefined): AsyncGenerator<Chunk> {
  const aborted = Promise.withResolvers<void>();
  signal?.addEventListener("abort", () => aborted.resolve());
  yield "first";
  await aborted.promise;
}

/** Registers the cases for plain HTTP on a listener's port. */
export function httpContract(
  framework: TestFramework,
  harness: ContractHarness<HttpSubject>,
): void {
  const { expect } = framework;
  const run = caseRunner(framework, harness);
  const test = (claim: string, body: (subject: HttpSubject, serve: Serve) => Promise<void>): void =>
    run(claim, async (subject) => {
      let opened: Listener | undefined;
      try {
        await body(subject, async (onHttpRequest, limits = {}) => {
          opened = await listenWith(subject, { onHttpRequest, limits });
          return { listener: opened, url: urlOf(opened).replace("ws:", "http:") };
        });
      } finally {
        await opened?.close(0);
      }
    });

  framework.describe("plain HTTP", () => {
    test("reads a body up to the limit, and refuses one byte more with 413", async (subject, serve) => {
      const limit = 20_000;
      let received: Uint8Array | undefined;
      const { url } = await serve(async (request) => {
        received = await request.readBody?.(limit);
        return { status: 200, body: "" };
      });
      for (const length of [0, 1, limit]) {
        const body = patternBytes(length);
        expect((await subject.request(url, { method: "POST", body })).status).toBe(200);
        expect(received !== undefined && sameBytes(received, body)).toBe(true);
      }
      const body = patternBytes(limit + 1);
      const refused = await subject.request(url, { method: "POST", body });
      expect(refused.status).toBe(413);
      expect(await wholeText(refused)).toContain(`${limit}`);
    });

    test("responds to a request whose body the handler does not read", async (subject, serve) => {
      const { url } = await serve(() => ({ status: 401, body: "no" }));
      const response = await subject.request(url, { method: "POST", body: patternBytes(1_000) });
      expect([response.status, await wholeText(response)]).toEqual([401, "no"]);
    });

    test("responds with 500 when the handler throws", async (subject, serve) => {
      const { url } = await serve(() => Promise.reject(new Error("a secret")));
      const response = await subject.request(url);
      expect(response.status).toBe(500);
      expect(await wholeText(response)).not.toContain("secret");
    });

    test("streams the chunks in order behind the body", async (subject, serve) => {
      async function* stream(): AsyncGenerator<Chunk> {
        yield "b";
        await subject.clock.sleep(5);
        yield Uint8Array.of(99);
      }
      const { url, listener } = await serve(() => ({ status: 200, body: "a", stream: stream() }));
      expect(await wholeText(await subject.request(url))).toBe("abc");
      await until(subject.clock, () => listener.connectionCount === 0, "the stream's end");
    });

    test("cuts the response when the stream throws", async (subject, serve) => {
      async function* stream(): AsyncGenerator<Chunk> {
        yield "a";
        await subject.clock.sleep(5);
        throw new Error("a bug");
      }
      const { url } = await serve(() => ({ status: 200, body: "", stream: stream() }));
      const error = await rejectionOf(subject.request(url).then(wholeText));
      expect(error instanceof Error).toBe(true);
    });

    test("holds back a stream that the client does not read, and then cuts it", async (subject, serve) => {
      const chunk = patternBytes(1024 * 1024);
      let chunkCount = 0;
      let request: HttpRequest | undefined;
      const stream: AsyncIterable<Chunk> = {
        [Symbol.asyncIterator]: () => ({
          next: () => Promise.resolve({ done: ++chunkCount > 500, value: chunk }),
        }),
      };
      const { url, listener } = await serve(
        (given) => {
          request = given;
          return { status: 200, body: "", stream };
        },
        { partialMessageTimeoutMs: 300 },
      );
      await subject.request(url).catch(() => undefined);
      await until(subject.clock, () => request?.signal?.aborted === true, "the cut");
      await until(subject.clock, () => listener.connectionCount === 0, "the stream's end");
      expect(chunkCount).toBeLessThan(64);
    });

    for (const ending of ["the client leaves", "the listener closes"]) {
      test(`aborts the signal of an idle stream when ${ending}`, async (subject, serve) => {
        let signal: AbortSignalLike | undefined;
        const { url, listener } = await serve((request) => {
          signal = request.signal;
          return { status: 200, body: "", stream: idleStream(signal) };
        });
        const chunks = (await subject.request(url)).stream?.[Symbol.asyncIterator]();
        expect(textOf((await chunks?.next())?.value)).toBe("first");
        expect([signal?.aborted, listener.connectionCount]).toEqual([false, 1]);
        await (ending === "the client leaves" ? chunks?.return?.() : listener.close(0));
        await until(subject.clock, () => signal?.aborted === true, "the abort");
        await until(subject.clock, () => listener.connectionCount === 0, "the stream's end");
      });
    }

    test("refuses a stream beyond the connection limit with 503", async (subject, serve) => {
      const { url } = await serve(
        ({ signal }) => ({ status: 200, body: "", stream: idleStream(signal) }),
        { maxConnections: 1 },
      );
      expect((await subject.request(url)).status).toBe(200);
      expect((await subject.request(url)).status).toBe(503);
    });

    test("ends a stream after its start once the listener stops accepting", async (subject, serve) => {
      const served: Awaited<ReturnType<Serve>> = await serve(async ({ signal }) => {
        await served.listener.stopAccepting();
        return { status: 200, body: "a", stream: idleStream(signal) };
      });
      const response = await subject.request(served.url);
      expect([response.status, await wholeText(response)]).toEqual([200, "a"]);
    });

    test("starts no stream for HEAD", async (subject, serve) => {
      const { url, listener } = await serve(({ signal }) => ({
        status: 200,
        body: "a",
        stream: idleStream(signal),
      }));
      expect(await wholeText(await subject.request(url, { method: "HEAD" }))).toBe("");
      expect(listener.connectionCount).toBe(0);
    });
  });
}

type Serve = (
  handler: ListenOptions["onHttpRequest"],
  limits?: Partial<ListenOptions["limits"]>,
) => Promise<{ readonly listener: Listener; readonly url: string }>;
