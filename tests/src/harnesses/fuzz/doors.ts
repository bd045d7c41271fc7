// The states in which a connection can be when a frame comes, and how an unauthenticated client gets there.

import { connect, type Socket } from "node:net";
import { encodeRequest } from "@millrace/protocol";
import type { Random } from "@millrace/runtime";
import { upgradeRequest } from "../../support/wire/raw-client.js";
import { webSocketFrame } from "../../support/wire/web-socket-frames.js";
import { kafkaFrame, type NativeCorpus } from "./corpus.js";
import { httpRequest } from "./http-corpus.js";
import { changeBytes } from "./mutations.js";

/** On top of what answers usually take. */
const RESPONSE_MARGIN_MS = 10;

export interface Door {
  readonly name: string;
  /** Sent first, as it is. */
  readonly greeting: (port: number) => readonly (Uint8Array | string)[];
  frame(corpus: NativeCorpus, random: Random): Uint8Array;
  /** Sent behind the frames: once `answer` has come, the broker has been through them. */
  readonly probe: Uint8Array;
  readonly answer: string;
}

const hello = Buffer.concat(
  encodeRequest("hello", 1, {
    software: "fuzz",
    softwareVersion: "1",
    clientId: null,
    clusterId: null,
  }),
);
const firstOfLogin = Buffer.concat(
  encodeRequest("authenticate", 2, {
    mechanism: "SCRAM-SHA-256",
    authBytes: Buffer.from("n,,n=honest,r=fyko+d2lbbFgONRv9qkxdawL"),
  }),
);
const ping = { probe: webSocketFrame("probe", { opcode: 9 }), answer: "\x8a\x05probe" };
const liveness = {
  probe: Buffer.from("GET /livez HTTP/1.1\r\nHost: 127.0.0.1\r\nConnection: close\r\n\r\n"),
  answer: "onnection: close",
};
const upgrade = (port: number): string => upgradeRequest(port, { subProtocol: "millrace.v1" });

const kafkaMessage = (payload: Uint8Array): Buffer => {
  const length = Buffer.alloc(4);
  length.writeInt32BE(payload.length);
  return Buffer.concat([length, payload]);
};
/** Version 0. The four letters are the correlation id, which comes back. */
const apiVersions = (letters: string): Buffer =>
  kafkaMessage(Buffer.from(`\0\x12\0\0${letters}\xff\xff`, "latin1"));

export const doors: readonly Door[] = [
  {
    name: "HTTP",
    greeting: () => [],
    frame: (_, random) => {
      const paths = ["/", "/metrics", "/livez", "/health", "/nothing"];
      const request = `GET ${paths[random.below(paths.length)]} HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n`;
      return changeBytes(Buffer.from(random.below(3) === 0 ? upgrade(9092) : request), random);
    },
    ...liveness,
  },
  {
    name: "HTTP routes",
    greeting: () => [],
    frame: ({ topic }, random) => {
      // A second request waits in the pipeline, perhaps behind an event stream.
      const length = random.below(8) === 0 ? 2 : 1;
      const request = Buffer.concat(Array.from({ length }, () => httpRequest(topic.name, random)));
      return random.below(4) === 0 ? changeBytes(request, random) : request;
    },
    ...liveness,
  },
  {
    name: "before hello",
    greeting: (port) => [upgrade(port)],
    frame: (corpus, random) => webSocketFrame(changeBytes(corpus.frame(random), random)),
    ...ping,
  },
  {
    name: "WebSocket frames",
    greeting: (port) => [upgrade(port), webSocketFrame(hello)],
    frame: (corpus, random) => changeBytes(webSocketFrame(corpus.frame(random)), random),
    ...ping,
  },
  {
    name: "requests",
    greeting: (port) => [upgrade(port), webSocketFrame(hello)],
    frame: (corpus, random) => {
      const frame = corpus.frame(random);
      return webSocketFrame(random.below(2) === 0 ? frame : changeBytes(frame, random));
    },
    ...ping,
  },
  {
    name: "half way through a login",
    greeting: (port) => [upgrade(port), webSocketFrame(hello), webSocketFrame(firstOfLogin)],
    frame: (corpus, random) => webSocketFrame(changeBytes(corpus.frame(random), random)),
    ...ping,
  },
  {
    name: "Kafka's protocol",
    greeting: () => [apiVersions("helo")],
    frame: (_, random) => kafkaMessage(changeBytes(kafkaFrame(random), random)),
    probe: apiVersions("prob"),
    answer: "prob",
  },
];

/** One connection. */
export class Line {
  /** How long the broker takes to answer these days: the machine may be busy. */
  static #usualMs = 1;
  /** Whether an HTTP response had the status 500. */
  hasServerError = false;
  readonly #socket: Socket;
  readonly #door: Door;
  readonly #closed: Promise<void>;
  #wasOpen = false;
  #error: Error | undefined;
  #received = "";
  #onChange = (): void => {};

  /** From an address of its own: the broker judges unauthenticated clients by theirs. The greeting leaves with what is written first. */
  constructor(door: Door, port: number) {
    const part = (): number => 1 + Math.floor(Math.random() * 250);
    const localAddress = `127.${part()}.${part()}.${part()}`;
    this.#door = door;
    this.#socket = connect({ port, host: "127.0.0.1", localAddress, noDelay: true });
    this.#socket.cork();
    for (const bytes of door.greeting(port)) {
      this.#socket.write(bytes);
    }
    this.#socket.on("error", (error) => {
      this.#error = error;
    });
    this.#socket.on("connect", () => {
      this.#wasOpen = true;
    });
    this.#closed = new Promise((resolve) => {
      this.#socket.on("close", () => {
        this.#onChange();
        resolve();
      });
    });
    this.#socket.on("data", (chunk: Buffer) => {
      // An answer may come in two chunks.
      this.#received = this.#received.slice(-door.answer.length) + chunk.toString("latin1");
      this.hasServerError ||= this.#received.includes("HTTP/1.1 500 ");
      this.#onChange();
    });
  }

  write(bytes: Uint8Array): void {
    this.#socket.write(bytes);
    this.#socket.uncork();
  }

  /** Sends a frame and a probe behind it. Once the broker is through with them, resolves to whether the connection can take another one. */
  async send(frame: Uint8Array): Promise<boolean> {
    const startedAtMs = performance.now();
    this.#received = "";
    this.write(Buffer.concat([frame, this.#door.probe]));
    if (!(await this.#settled(RESPONSE_MARGIN_MS + Line.#usualMs * 2))) {
      // A length in it promises more than comes, or other answers come first. The broker hears that the client goes.
      this.#socket.end();
      await this.#closed;
    }
    Line.#usualMs += (performance.now() - startedAtMs - Line.#usualMs) / 20;
    if (!this.#wasOpen) {
      throw new Error("the broker takes no connections", { cause: this.#error });
    }
    return this.#socket.writable && !saysGoodbye(this.#received);
  }

  close(): void {
    this.#socket.destroy();
  }

  /** Whether the broker answers the probe, or closes the connection, in this time. */
  async #settled(timeoutMs: number): Promise<boolean> {
    return await new Promise((resolve) => {
      const timer = setTimeout(() => resolve(false), timeoutMs);
      this.#onChange = () => {
        const isThrough = this.#received.includes(this.#door.answer) || saysGoodbye(this.#received);
        if (this.#socket.destroyed || isThrough) {
          clearTimeout(timer);
          resolve(true);
        }
      };
    });
  }
}

/** Whether these bytes have a WebSocket's close frame, which begins its text with a status from 1000 on. The broker reads nothing behind it. */
function saysGoodbye(bytes: string): boolean {
  const at = bytes.lastIndexOf("\x88");
  return at >= 0 && bytes.charCodeAt(at + 2) === 3 && bytes.charCodeAt(at + 3) >= 0xe8;
}
