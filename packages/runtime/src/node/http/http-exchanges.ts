// The plain HTTP requests of one listener: reads their bodies within a shared budget, and writes
// their responses, whole or as streams with backpressure.

import type { IncomingMessage, ServerResponse } from "node:http";
import type { Socket } from "node:net";
import type { ConnectionSecurity } from "../../connection-security.js";
import { toError } from "../../errors.js";
import {
  bodyTooLarge,
  failureResponse,
  HttpBodyError,
  type HttpRequest,
  type HttpResponse,
  tooManyStreams,
} from "../../http.js";
import type { ListenOptions } from "../../network.js";
import { clearTimeout, setTimeout } from "../real-time.js";
import { securityOf } from "../tls/tls-security.js";
import { toHttpRequest } from "./http-answers.js";
import { lingerOnClose } from "./lingering-close.js";

export interface HttpExchangesOptions extends Pick<ListenOptions, "limits" | "onHttpRequest"> {
  /** Returns and reports why the socket may not count as a connection, if it may not. */
  roomProblem(socket: Socket): string | undefined;
  isAccepting(): boolean;
  /** Frees the socket's slot among the pending handshakes. Returns the function that takes one again. */
  suspendHandshake(socket: Socket): (isIdle: boolean) => void;
  report(socket: Socket, reason: string): void;
}

const defaultHeaders = {
  "content-type": "text/plain; charset=utf-8",
  "x-content-type-options": "nosniff",
} as const;

export class HttpExchanges {
  readonly #options: HttpExchangesOptions;
  /** Bytes of the bodies whose requests have no response yet. */
  #bodyBytes = 0;
  #connectionCount = 0;
  /** The responses that are due soon, unlike those of streams and long polls. */
  readonly #due = new Set<ServerResponse>();
  /** The unanswered requests that arrived behind another one on their socket. */
  readonly #pipelines = new WeakMap<Socket, Set<AbortController>>();
  readonly #securities = new WeakMap<Socket, ConnectionSecurity | undefined>();

  constructor(options: HttpExchangesOptions) {
    this.#options = options;
  }

  /** The number of open streams and long polls. */
  get connectionCount(): number {
    return this.#connectionCount;
  }

  /** Resolves when the present requests, except streams and long polls, are answered or cut. */
  async whenAnswered(): Promise<void> {
    const whenClosed = (response: ServerResponse): Promise<unknown> =>
      new Promise((resolve) => {
        response.once("close", resolve).req.socket.once("close", resolve);
      });
    const open = [...this.#due].filter(({ req }) => !req.socket.destroyed);
    await Promise.all(open.map(whenClosed));
  }

  /** Serves one request. Never rejects: a handler that fails gives 500 and is reported. */
  async serve(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { socket } = request;
    if (socket.writableEnded) {
      // The connection lingers after its last response, so this request could get none.
      socket.destroy();
      return;
    }
    const abort = new AbortController();
    response.once("close", () => response.writableFinished || abort.abort());
    const pipeline = response.socket === null ? this.#pipelineOf(socket).add(abort) : undefined;
    // A client that leaves in the middle of its request needs no response.
    request.on("error", () => {});
    // A socket that is in use is the last to be displaced.
    this.#options.suspendHandshake(socket)(false);
    this.#due.add(response);
    let resumeHandshake: ((isIdle: boolean) => void) | undefined;
    let problem: string | undefined;
    const countAsConnection = (): boolean => {
      problem = resumeHandshake ? undefined : this.#options.roomProblem(socket);
      if (resumeHandshake === undefined && problem === undefined) {
        resumeHandshake = this.#options.suspendHandshake(socket);
        this.#connectionCount++;
        this.#due.delete(response);
      }
      return resumeHandshake !== undefined;
    };
    try {
      const answer = await this.#handle(request, response, {
        signal: abort.signal,
        countAsConnection,
      });
      if (answer.stream === undefined || request.method === "HEAD") {
        writeWhole(response, answer);
      } else if (!this.#options.isAccepting()) {
        // An EventSource gives up after 503, and reconnects after a stream that ends at once.
        writeWhole(response.setHeader("connection", "close"), answer);
      } else if (countAsConnection()) {
        await this.#writeStream(response, answer, abort.signal);
      } else {
        writeWhole(response, tooManyStreams(String(problem)));
      }
      if (answer.stream !== undefined) {
        abort.abort();
      } else if (socket.writableLength > 0) {
        await this.#until("finish", response, abort.signal);
      }
    } catch (error) {
      if (!(error instanceof HttpBodyError || abort.signal.aborted)) {
        this.#options.report(socket, `answering a request failed: ${toError(error).message}`);
      }
      if (response.headersSent) {
        response.destroy();
      } else {
        writeWhole(response, failureResponse(error));
      }
    } finally {
      pipeline?.delete(abort);
      this.#due.delete(response);
      if (resumeHandshake !== undefined) {
        this.#connectionCount--;
      }
      (resumeHandshake ?? this.#options.suspendHandshake(socket))(
        !this.#pipelines.get(socket)?.size,
      );
    }
  }

  async #handle(
    request: IncomingMessage,
    response: ServerResponse,
    controls: Required<Pick<HttpRequest, "signal" | "countAsConnection">>,
  ): Promise<HttpResponse> {
    let heldBytes = 0;
    let isHandled = false;
    let body: Promise<Uint8Array> | undefined;
    const reserve = (bytes: number): boolean => {
      if (isHandled || this.#bodyBytes + bytes > this.#options.limits.maxPartialBytes) {
        return false;
      }
      heldBytes += bytes;
      this.#bodyBytes += bytes;
      return true;
    };
    try {
      return await this.#options.onHttpRequest({
        ...toHttpRequest(request),
        security: this.#securityOf(request.socket),
        ...controls,
        readBody: (maxBytes) => {
          body ??= readBody(request, response, { maxBytes, reserve });
          return body;
        },
      });
    } finally {
      isHandled = true;
      this.#bodyBytes -= heldBytes;
    }
  }

  /** Node emits no "close" for a response that waits its turn, so the socket's end aborts it. */
  #pipelineOf(socket: Socket): Set<AbortController> {
    const known = this.#pipelines.get(socket);
    if (known !== undefined) {
      return known;
    }
    const pipeline = new Set<AbortController>();
    this.#pipelines.set(socket, pipeline);
    socket.once("close", () => {
      for (const abort of pipeline) {
        abort.abort();
      }
    });
    return pipeline;
  }

  /** Reading a certificate is too slow to repeat for each request of a connection. */
  #securityOf(socket: Socket): ConnectionSecurity | undefined {
    if (!this.#securities.has(socket)) {
      this.#securities.set(socket, securityOf(socket));
    }
    return this.#securities.get(socket);
  }

  async #writeStream(
    response: ServerResponse,
    { status, headers, body, stream }: HttpResponse,
    signal: AbortSignal,
  ): Promise<void> {
    // The end of the stream is also the end of its connection.
    response.writeHead(status, { ...defaultHeaders, ...headers, connection: "close" });
    response.flushHeaders();
    response.write(body);
    for await (const chunk of stream ?? []) {
      if (!signal.aborted && !response.write(chunk)) {
        await this.#until("drain", response, signal);
      }
      if (signal.aborted) {
        return;
      }
    }
    response.end();
    await this.#until("finish", response, signal);
  }

  /** Waits for the client to read what was written, and cuts a client that does not. */
  #until(event: "drain" | "finish", response: ServerResponse, signal: AbortSignal): Promise<void> {
    if (signal.aborted) {
      return Promise.resolve();
    }
    return new Promise((resolve) => {
      const timer = setTimeout(() => {
        this.#options.report(response.req.socket, "the client does not read its response");
        response.destroy();
      }, this.#options.limits.partialMessageTimeoutMs);
      const done = (): void => {
        clearTimeout(timer);
        response.off(event, done).off("close", done);
        signal.removeEventListener("abort", done);
        resolve();
      };
      response.once(event, done).once("close", done);
      signal.addEventListener("abort", done);
    });
  }
}

function readBody(
  request: IncomingMessage,
  response: ServerResponse,
  { maxBytes, reserve }: { maxBytes: number; reserve(bytes: number): boolean },
): Promise<Uint8Array> {
  return new Promise((resolve, reject) => {
    const incomplete = (): void => reject(new HttpBodyError(400, "the request body is incomplete"));
    if (Number(request.headers["content-length"] ?? 0) > maxBytes) {
      reject(bodyTooLarge(maxBytes));
      return;
    }
    if (request.destroyed) {
      incomplete();
      return;
    }
    // One growing buffer: a list of chunks would cost an object for each byte of a trickle.
    let buffer = Buffer.alloc(0);
    let length = 0;
    const refuse = (error: HttpBodyError): void => {
      request.off("data", take).pause();
      reject(error);
    };
    const take = (chunk: Buffer): void => {
      const needed = length + chunk.length;
      if (needed > maxBytes) {
        refuse(bodyTooLarge(maxBytes));
        return;
      }
      if (needed > buffer.length) {
        const capacity = Math.min(maxBytes, Math.max(needed, 2 * buffer.length));
        if (!reserve(capacity - buffer.length)) {
          refuse(new HttpBodyError(503, "too many request bodies are in flight; try again"));
          return;
        }
        buffer = Buffer.concat([buffer], capacity);
      }
      length += chunk.copy(buffer, length);
    };
    request.on("data", take);
    request.once("end", () => {
      request.off("close", incomplete);
      resolve(new Uint8Array(buffer.buffer, buffer.byteOffset, length));
    });
    request.once("close", incomplete);
    if (request.headers.expect !== undefined) {
      response.writeContinue();
    }
  });
}

function writeWhole(
  response: ServerResponse,
  { status, headers, body, stream }: HttpResponse,
): void {
  const { complete, headers: sent } = response.req;
  const hasBody = sent["transfer-encoding"] !== undefined || Number(sent["content-length"]) > 0;
  const isBodyUnread = hasBody && !complete;
  if (isBodyUnread) {
    lingerOnClose(response.req);
  }
  response.writeHead(status, {
    ...defaultHeaders,
    ...(stream === undefined && { "content-length": Buffer.byteLength(body) }),
    ...headers,
    // Keeping the connection would mean reading the rest of a body of any size.
    ...(isBodyUnread && { connection: "close" }),
  });
  response.end(body);
}
