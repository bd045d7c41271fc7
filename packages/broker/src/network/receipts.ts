// The broker's end of a connection's receipts: it tells the client that requests are still arriving,
// and hears that the client is still receiving a response.

import { decodeReceipt, encodeReceipt, RECEIPT_INTERVAL_MS } from "@millrace/protocol";

export class Receipts {
  /** Whether the client has asked for receipts. */
  isAgreed = false;
  #requestCount = 0;
  /** The count and the time at the last bytes of an unfinished request. */
  #partialCount = -1;
  #partialAtMs = Number.NEGATIVE_INFINITY;
  #dueAtMs = 0;

  /** Returns true if the message is a receipt. Any other message counts as a request. */
  take(message: Uint8Array): boolean {
    const isReceipt = this.isAgreed && decodeReceipt(message) !== undefined;
    this.#requestCount += isReceipt ? 0 : 1;
    return isReceipt;
  }

  /** Notes bytes of an unfinished request. Returns a receipt if one is due. */
  partial(nowMs: number): Uint8Array | undefined {
    // Requests that follow each other without a pause count as one upload.
    const isNewUpload =
      this.#partialCount !== this.#requestCount && nowMs - this.#partialAtMs > RECEIPT_INTERVAL_MS;
    const isDue = !isNewUpload && nowMs >= this.#dueAtMs;
    this.#partialCount = this.#requestCount;
    this.#partialAtMs = nowMs;
    if (isNewUpload || isDue) {
      this.#dueAtMs = nowMs + RECEIPT_INTERVAL_MS;
    }
    return isDue ? encodeReceipt(this.#requestCount) : undefined;
  }
}
