// An accepted connection in a socket of our own, which is read without Node's streams into one
// buffer for all. Node offers that (`onread`) only to a socket's creator, and it creates a server's
// sockets itself. So the connection is moved from its socket into one that is created here.

import { type OnReadOpts, Socket, type SocketConstructorOpts } from "node:net";
import type { Duplex } from "node:stream";

/** How much is read at once. */
const SCRATCH_BYTES = 64 * 1024;

/**
 * Shared by all sockets of a listener: what a read puts there is taken from there before the next
 * read.
 */
export const createScratch = (): Uint8Array => new Uint8Array(SCRATCH_BYTES);

/** Node's handle of a socket: private, but the same from Node 0.1 to 26. */
interface WithHandle {
  _handle?: { readonly useUserBuffer?: unknown } | null;
}

interface FromHandle extends Omit<SocketConstructorOpts, "handle"> {
  /** Private as well: how a server makes its sockets. */
  readonly handle: object;
  readonly onread: OnReadOpts;
}

export interface OwnSocketOptions {
  readonly scratch: Uint8Array;
  /** Bytes came, valid during the call. */
  readonly onRead: (bytes: Uint8Array) => void;
}

/**
 * Takes the connection over, or returns undefined and leaves `accepted` as it was (another runtime,
 * TLS, Windows): the caller uses it as it is. `accepted` is destroyed when the new socket closes,
 * so that its server counts right.
 */
export function ownSocket(
  accepted: Duplex,
  { scratch, onRead }: OwnSocketOptions,
): Socket | undefined {
  const holder = accepted as Duplex & WithHandle;
  const handle = holder._handle ?? undefined;
  const isPlain = process.platform !== "win32" && isExactly(Socket, accepted);
  const isQuiet = accepted.readableLength === 0 && accepted.writableLength === 0;
  if (!isPlain || !isQuiet || typeof handle?.useUserBuffer !== "function") {
    return undefined;
  }
  holder._handle = null;
  const fromHandle: FromHandle = {
    handle,
    allowHalfOpen: true,
    onread: {
      buffer: scratch,
      callback: (count) => {
        onRead(scratch.subarray(0, count));
        return true;
      },
    },
  };
  const socket = new Socket(fromHandle as SocketConstructorOpts);
  socket.once("close", () => accepted.destroy());
  return socket;
}

/** Not a subclass: a TLS socket's handle is another thing. */
const isExactly = (type: unknown, object: object): boolean => object.constructor === type;
