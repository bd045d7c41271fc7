// One port for three protocols: the first byte of a connection tells them apart. HTTP begins with a
// letter; a message with its size in front begins with the highest byte of that size, which is
// small; a TLS handshake begins with 22, and what it carries is sorted by its own first byte.

import type { Server } from "node:http";
import type { Socket } from "node:net";
import type { ListenTls } from "../../network.js";
import { refuse } from "../http/http-answers.js";
import { TlsServer } from "../tls/tls-server.js";

/** Sizes below 256 MiB begin with less. No HTTP method, no TLS handshake and no PROXY line does. */
const SIZE_BYTE_BOUND = 0x10;
/** RFC 8446, section 5.1: the content type "handshake". */
const TLS_HANDSHAKE = 0x16;
/** RFC 9110: the same again, over another protocol. */
const UPGRADE_REQUIRED = 426;
const plainProblem =
  "this broker takes connections from other machines over TLS: write wss:// instead of ws://, https:// instead of http://, and give Kafka's clients ssl";

export interface FirstByteOptions {
  /** For the first byte to come, and for a TLS handshake, in milliseconds. */
  readonly timeoutMs: number;
  /** A connection with sizes; `head` is what came of it. Absent: HTTP's parser refuses them. */
  readonly onSized: ((socket: Socket, head: Uint8Array) => void) | undefined;
  readonly tls: ListenTls | undefined;
  readonly onRefused: (socket: Socket, reason: string) => void;
}

/** From now on `server` gets only those connections that begin like HTTP, encrypted or not. */
export function sortByFirstByte(server: Server, options: FirstByteOptions): void {
  const { onRefused, onSized, timeoutMs, tls } = options;
  const serveHttp = server.listeners("connection");
  server.removeAllListeners("connection");
  const serve = (socket: Socket, head: Uint8Array): void => {
    if (onSized !== undefined && (head[0] ?? 0) < SIZE_BYTE_BOUND) {
      onSized(socket, head);
      return;
    }
    socket.unshift(head);
    for (const serveOne of serveHttp) {
      serveOne.call(server, socket);
    }
  };
  const encrypted =
    tls &&
    new TlsServer({
      tls,
      handshakeTimeoutMs: timeoutMs,
      onOpen: (socket) => whenFirstRead(socket, timeoutMs, (head) => serve(socket, head)),
      onRefused,
    });
  server.on("connection", (socket: Socket) =>
    whenFirstRead(socket, timeoutMs, (head) => {
      if (encrypted !== undefined && head[0] === TLS_HANDSHAKE) {
        socket.unshift(head);
        encrypted.accept(socket);
      } else if (tls === undefined || tls.allowsPlain || isFromHere(socket)) {
        serve(socket, head);
      } else {
        onRefused(socket, "no TLS, which connections from other machines need");
        refusePlain(socket, head);
      }
    }),
  );
}

/** Gives up on a socket that closes, fails or sends nothing in time. */
function whenFirstRead(
  socket: Socket,
  timeoutMs: number,
  onHead: (head: Uint8Array) => void,
): void {
  const giveUp = (): void => void socket.destroy();
  socket.setTimeout(timeoutMs).on("timeout", giveUp).on("error", giveUp);
  socket.once("readable", () => {
    const head = socket.read() as Buffer | null;
    if (head === null) {
      // Closed without a word.
      giveUp();
      return;
    }
    socket.setTimeout(0).off("timeout", giveUp).off("error", giveUp);
    onHead(head);
  });
}

/** Kafka's protocol has no word for it. */
function refusePlain(socket: Socket, head: Uint8Array): void {
  if ((head[0] ?? 0) < SIZE_BYTE_BOUND) {
    socket.destroy();
  } else {
    refuse(socket, UPGRADE_REQUIRED, plainProblem);
  }
}

/** By the peer's address, not by the one it reached: 127.0.0.0/8 and ::1 never leave a machine. */
function isFromHere({ remoteAddress = "" }: Socket): boolean {
  return remoteAddress === "::1" || /^(::ffff:)?127\./.test(remoteAddress);
}
