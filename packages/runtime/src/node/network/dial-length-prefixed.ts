// Dials `tcp://` and `tls://` addresses, whose messages carry their size in front (Kafka's framing).

import { connect, type Socket } from "node:net";
import { toError } from "../../errors.js";
import {
  type Connection,
  type ConnectionEvents,
  DialError,
  type DialOptions,
} from "../../network.js";
import { clearTimeout, setTimeout } from "../real-time.js";
import { messageMemory } from "../sockets/bytes.js";
import { MessageAssembly } from "../sockets/message-assembly.js";
import { addressOf } from "../sockets/socket-address.js";
import { connectTls } from "../tls/tls-dial.js";
import type { TlsTrust } from "../tls/tls-trust.js";
import { KEEP_ALIVE_DELAY_MS } from "../websocket/websocket-options.js";

const SIZE_BYTES = 4;
const BROKEN = 1_006;

export const isLengthPrefixed = (url: string): boolean => /^(tcp|tls):/i.test(url);

interface Options extends DialOptions {
  readonly trust: TlsTrust;
  /** Converts the error of a socket that has not connected. */
  readonly failureOf: (url: string, error: Error) => DialError;
}

/** See `Network.dial`. */
export async function dialLengthPrefixed(
  url: string,
  options: Options,
  attach: (connection: Connection) => ConnectionEvents,
): Promise<Connection> {
  const socket = await open(url, options);
  try {
    socket.setNoDelay(true).setKeepAlive(true, KEEP_ALIVE_DELAY_MS);
    const connection = connectionOf(socket);
    deliver(socket, attach(connection), options.maxFrameBytes);
    return connection;
  } catch (error) {
    socket.destroy();
    throw error;
  }
}

/** Passes the socket's events on. A handler that throws costs its own connection and nothing else. */
function deliver(socket: Socket, events: ConnectionEvents, maxFrameBytes: number): void {
  const guarded = (listener: () => void): void => {
    try {
      listener();
    } catch (thrown) {
      socket.destroy(toError(thrown));
    }
  };
  let error: Error | undefined;
  const read = splitter(maxFrameBytes, (message) => events.onMessage(message));
  socket.on("data", (bytes: Buffer) => guarded(() => read(bytes)));
  socket.on("error", (cause) => {
    error = cause;
  });
  socket.on("drain", () => guarded(() => events.onDrain?.()));
  socket.on("close", () =>
    guarded(() => events.onClose({ code: BROKEN, reason: "", ...(error && { error }) })),
  );
}

function open(url: string, options: Options): Promise<Socket> {
  const { connectTimeoutMs, failureOf, signal, takesAnyCertificate = false, trust } = options;
  const [, scheme = "", name, port] = /^(\w+):\/\/\[?([^/]+?)\]?:(\d{1,5})$/.exec(url) ?? [];
  if (name === undefined || Number(port) > 65_535) {
    throw new DialError("INVALID_URL", `"${url}" needs a host and a port`);
  }
  const aborted = new DialError("ABORTED", `dialing ${url} was aborted`);
  if (signal?.aborted) {
    throw aborted;
  }
  const address = { host: name, port: Number(port) };
  const isTls = scheme.toLowerCase() === "tls";
  const socket = isTls ? connectTls({ ...address, takesAnyCertificate, trust }) : connect(address);
  return new Promise<Socket>((resolve, reject) => {
    const settle = (error?: DialError): void => {
      clearTimeout(timer);
      signal?.removeEventListener("abort", onAbort);
      if (error === undefined) {
        resolve(socket);
      } else {
        socket.destroy();
        reject(error);
      }
    };
    const onAbort = (): void => settle(aborted);
    const timer = setTimeout(() => {
      settle(new DialError("TIMEOUT", `${url} did not respond within ${connectTimeoutMs} ms`));
    }, connectTimeoutMs);
    signal?.addEventListener("abort", onAbort, { once: true });
    socket.on("error", (error) => settle(failureOf(url, error)));
    // A certificate with the wrong fingerprint has destroyed the socket; its error follows.
    socket.once(isTls ? "secureConnect" : "connect", () => socket.destroyed || settle());
  });
}

const connectionOf = (socket: Socket): Connection => ({
  remoteAddress: addressOf(socket),
  get isOpen() {
    return socket.writable;
  },
  get bufferedBytes() {
    return socket.writableLength;
  },
  send(chunks, onLeft) {
    const size = Buffer.alloc(SIZE_BYTES);
    size.writeInt32BE(chunks.reduce((sum, { length }) => sum + length, 0));
    if (socket.writable) {
      socket.write(Buffer.concat([size, ...chunks]), () => onLeft?.());
    } else {
      onLeft?.();
    }
  },
  pauseReading: () => void socket.pause(),
  resumeReading: () => void socket.resume(),
  close: () => socket.destroySoon(),
  terminate: () => void socket.destroy(),
});

/** Returns a function that takes a socket's bytes, and throws for a message above the limit. */
function splitter(maxBytes: number, onMessage: (message: Uint8Array) => void) {
  const assembly = new MessageAssembly({ allocate: messageMemory, sureShare: 0, onMessage });
  const size = Buffer.alloc(SIZE_BYTES);
  let sizeBytes = 0;
  return (bytes: Uint8Array): void => {
    for (let at = 0; at < bytes.length;) {
      if (assembly.isUnfinished) {
        at += assembly.fill(bytes.subarray(at));
        continue;
      }
      size[sizeBytes++] = bytes[at++] ?? 0;
      if (sizeBytes === SIZE_BYTES) {
        sizeBytes = 0;
        const messageBytes = size.readUInt32BE();
        if (messageBytes > maxBytes) {
          throw new Error(`a message of ${messageBytes} bytes arrived; the limit is ${maxBytes}`);
        }
        assembly.begin(messageBytes, bytes.length - at);
      }
    }
  };
}
