// An encoded response, on its way to the socket.

import { totalBytes } from "@millrace/runtime";

export interface Reply {
  readonly chunks: readonly Uint8Array[];
  /** Releases the chunks. Call it once, when they are no longer read. */
  readonly release: (() => void) | undefined;
  /** Its records were read within the budget for responses, so it is sent in any case. */
  readonly isBounded: boolean;
}

/** Returns the bytes of a reply of either protocol. */
export const sizeOf = (reply: { readonly chunks: readonly Uint8Array[] | undefined }): number =>
  totalBytes(reply.chunks ?? []);
