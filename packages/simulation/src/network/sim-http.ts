// One plain HTTP exchange in the simulation. The client pulls a streamed response chunk by chunk,
// which stands for a socket buffer of one chunk.

import {
  createAbortController,
  createTextEncoder,
  HttpBodyError,
  type HttpRequest,
  type HttpResponse,
} from "@millrace/runtime";
import { bodyTooLarge, failureResponse, tooManyStreams } from "@millrace/runtime/internal";
import type { SimProcess } from "../core/sim-process.js";
import type { World } from "../core/world.js";
import type { SimListener } from "./sim-listener.js";
import type { SimNetwork } from "./sim-network.js";

/** The parts of a simulated request besides the address. */
export interface SimHttpOptions {
  /** Default GET. */
  readonly method?: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string | Uint8Array;
}

type Chunk = string | Uint8Array;

export interface SimHttpContext {
  readonly world: World;
  readonly network: SimNetwork;
  readonly client: SimProcess;
  readonly listener: SimListener;
}

export class SimHttpExchange {
  readonly #context: SimHttpContext;
  readonly #abort = createAbortController();

  constructor(context: SimHttpContext) {
    this.#context = context;
  }

  /** Runs the listener's handler, and resolves in the client's process. */
  async run(head: HttpRequest, body: Chunk = ""): Promise<HttpResponse> {
    const { listener } = this.#context;
    const bytes = typeof body === "string" ? createTextEncoder().encode(body) : body.slice();
    const readBody = (maxBytes: number): Promise<Uint8Array> =>
      bytes.length > maxBytes ? Promise.reject(bodyTooLarge(maxBytes)) : Promise.resolve(bytes);
    let response: HttpResponse;
    try {
      const request = { ...head, readBody, signal: this.#abort.signal };
      response = this.#deliverable(await listener.options.onHttpRequest(request), head);
    } catch (error) {
      if (!(error instanceof HttpBodyError)) {
        listener.violation(head.remoteAddress, `answering a request failed: ${String(error)}`);
      }
      response = failureResponse(error);
    }
    await this.#travel("to client");
    return response;
  }

  #deliverable(response: HttpResponse, { method }: HttpRequest): HttpResponse {
    const { stream, ...whole } = response;
    if (method !== "HEAD" && stream === undefined) {
      return response;
    }
    if (method !== "HEAD" && stream && this.#context.listener.admitStream(this.#abort)) {
      return { ...whole, stream: this.#pulled(stream[Symbol.asyncIterator]()) };
    }
    this.#abort.abort();
    if (method === "HEAD") {
      return { ...whole, body: "" };
    }
    const { isAccepting, options } = this.#context.listener;
    return isAccepting
      ? tooManyStreams(options.streamProblem?.() ?? "too many connections")
      : whole;
  }

  #pulled(source: AsyncIterator<Chunk>): AsyncIterableIterator<Chunk> {
    const { world, listener } = this.#context;
    const { signal } = this.#abort;
    const cutLater = (): ReturnType<World["scheduler"]["schedule"]> =>
      world.scheduler.schedule({
        delayMs: listener.options.limits.partialMessageTimeoutMs,
        kind: "http.unread",
        owner: listener.process,
        run: () => this.#abort.abort(),
      });
    let cut = cutLater();
    signal.addEventListener("abort", () => {
      world.scheduler.cancel(cut);
      source.return?.().catch(() => undefined);
    });
    const pulled: AsyncIterableIterator<Chunk> = {
      [Symbol.asyncIterator]: () => pulled,
      next: async () => {
        await this.#travel("to server");
        world.scheduler.cancel(cut);
        const result = signal.aborted ? undefined : await source.next().catch(() => undefined);
        const isCut = result === undefined || signal.aborted;
        if (isCut || result.done) {
          this.#abort.abort();
        } else {
          cut = cutLater();
        }
        await this.#travel("to client");
        if (isCut) {
          throw new Error("the response was cut");
        }
        return result;
      },
      return: async () => {
        await this.#travel("to server");
        this.#abort.abort();
        return { done: true, value: undefined };
      },
    };
    return pulled;
  }

  #travel(way: "to client" | "to server"): Promise<void> {
    const { world, network, client, listener } = this.#context;
    const [from, to] =
      way === "to client" ? [listener.process, client] : [client, listener.process];
    const delayMs = network.topology.drawLatencyMs(from.nodeName, to.nodeName);
    return new Promise((run) => {
      world.scheduler.schedule({ delayMs, kind: "http.answer", owner: to, run });
    });
  }
}
