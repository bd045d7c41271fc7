// Reads request bodies, and decompresses those that come with gzip. The listener bounds only the
// bytes that were sent, so the decompressed bodies have a budget of their own.

import { type Compute, ComputeError, HttpBodyError, type HttpRequest } from "@millrace/runtime";

const HELD_BYTES_MAX = 32 * 1024 * 1024;
const noBody = new Uint8Array(0);

export const isGzip = ({ headers }: Pick<HttpRequest, "headers">): boolean =>
  /^(x-)?gzip$/i.test(headers["content-encoding"] ?? "");

interface BodyOptions {
  readonly compute: Compute;
  /** The limit before and after decompression. Undefined: the body is not read. */
  readonly maxBytes: number | undefined;
}

export class RequestBodies {
  #heldBytes = 0;
  /** One body is decompressed at a time, because its size is unknown until then. */
  #last: Promise<unknown> = Promise.resolve();

  /**
   * Calls `use` with the body, which counts against the budget until `use` has finished.
   * @throws HttpBodyError
   */
  async with<Result>(
    http: HttpRequest,
    { compute, maxBytes }: BodyOptions,
    use: (body: Uint8Array) => Promise<Result>,
  ): Promise<Result> {
    const sent = maxBytes === undefined ? undefined : await http.readBody?.(maxBytes);
    if (sent === undefined || maxBytes === undefined || !isGzip(http)) {
      return await use(sent ?? noBody);
    }
    const decompressing = this.#last.then(() => this.#decompress(sent, compute, maxBytes));
    this.#last = decompressing.then(ignore, ignore);
    const body = await decompressing;
    try {
      return await use(body);
    } finally {
      this.#heldBytes -= body.length;
    }
  }

  async #decompress(sent: Uint8Array, compute: Compute, maxBytes: number): Promise<Uint8Array> {
    if (this.#heldBytes >= HELD_BYTES_MAX) {
      throw new HttpBodyError(503, "too many request bodies are in flight; try again");
    }
    try {
      const body = await compute.decompress("gzip", sent, maxBytes);
      this.#heldBytes += body.length;
      return body;
    } catch (error) {
      if (!(error instanceof ComputeError)) {
        throw error;
      }
      throw error.code === "TOO_LARGE"
        ? new HttpBodyError(413, `the decompressed body exceeds the limit of ${maxBytes} bytes`)
        : new HttpBodyError(400, `the Content-Encoding is gzip, but the body is ${error.message}`);
    }
  }
}

const ignore = (): void => {};
