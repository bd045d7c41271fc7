// Reads request bodies, and decompresses those that come with gzip. The listener bounds only the
// bytes that were sent, so the decompressed bodies have a budget of their own.

import {
  type Compute,
  ComputeError,
  HttpBodyError,
  type HttpRequest,
  Mutex,
} from "@millrace/runtime";

const HELD_BYTES_MAX = 32 * 1024 * 1024;
const GZIP_HEADER_BYTES = 10;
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
  readonly #mutex = new Mutex();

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
    const body = await this.#mutex.run(() => this.#decompress(sent, compute, maxBytes));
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
      if (!isOneMember(sent, body) && (await hasIgnoredTail(sent, compute, maxBytes))) {
        throw new HttpBodyError(
          400,
          "the body has data behind the end of its gzip stream: remove that data, or the zero bytes before it",
        );
      }
      this.#heldBytes += body.length;
      return body;
    } catch (error) {
      if (!(error instanceof ComputeError)) {
        throw error;
      }
      throw error.code === "TOO_LARGE"
        ? new HttpBodyError(413, `the decompressed body exceeds the limit of ${maxBytes} bytes`)
        : new HttpBodyError(
            400,
            `the Content-Encoding is gzip, but decompression failed: ${error.message}`,
          );
    }
  }
}

/** A member ends with its decompressed size, in four bytes. */
function isOneMember(sent: Uint8Array, { length }: Uint8Array): boolean {
  const view = new DataView(sent.buffer, sent.byteOffset, sent.length);
  const last = sent.length - 4;
  let at = GZIP_HEADER_BYTES;
  while (at >= 0 && at <= last && view.getUint32(at, true) !== length) {
    at = sent.indexOf(length & 0xff, at + 1);
  }
  return at === last;
}

/**
 * zlib takes a zero byte behind a member for padding, and ignores the rest. Such a body stays valid
 * when it is cut before its last byte that is not zero.
 */
function hasIgnoredTail(sent: Uint8Array, compute: Compute, maxBytes: number): Promise<boolean> {
  const cut = sent.subarray(
    0,
    sent.findLastIndex((byte) => byte !== 0),
  );
  return compute.decompress("gzip", cut, maxBytes).then(
    () => true,
    () => false,
  );
}
