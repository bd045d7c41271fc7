// The name server of a rehearsal. Like CoreDNS, it keeps each answer for a while, including the
// answer that a name does not exist. It knows only IPv4 addresses.

import { createSocket } from "node:dgram";
import { once } from "node:events";

// RFC 1035, section 4.1.
const HEADER_BYTES = 12;
const TYPE_A = 1;
const CLASS_INTERNET = 1;
const AUTHORITATIVE_RESPONSE = 0x8580;
const NO_SUCH_NAME = 3;
const POINTER_TO_QUESTION = 0xc000 + HEADER_BYTES;

type Resolve = (name: string) => readonly string[];

/** Wraps `resolve` in a cache. */
export function cached(resolve: Resolve, cacheMs: number): Resolve {
  const answers = new Map<string, { addresses: readonly string[]; untilMs: number }>();
  return (name) => {
    if ((answers.get(name)?.untilMs ?? 0) <= performance.now()) {
      answers.set(name, { addresses: resolve(name), untilMs: performance.now() + cacheMs });
    }
    return answers.get(name)?.addresses ?? [];
  };
}

/** Serves until the process ends. */
export async function serveNames(address: string, resolve: Resolve): Promise<void> {
  const socket = createSocket("udp4");
  socket.on("message", (query, sender) => {
    // The sender may be a pod that has just been deleted.
    socket.send(responseTo(query, resolve), sender.port, sender.address, () => {});
  });
  await once(socket.bind(53, address), "listening");
}

function responseTo(query: Buffer, resolve: Resolve): Buffer {
  const labels: string[] = [];
  let offset = HEADER_BYTES;
  for (let length = query.readUInt8(offset++); length > 0; length = query.readUInt8(offset++)) {
    labels.push(query.toString("ascii", offset, offset + length));
    offset += length;
  }
  const addresses = resolve(labels.join(".").toLowerCase());
  const records = query.readUInt16BE(offset) === TYPE_A ? addresses.map(recordOf) : [];
  const flags = AUTHORITATIVE_RESPONSE + (addresses.length === 0 ? NO_SUCH_NAME : 0);
  const header = words(query.readUInt16BE(0), flags, 1, records.length, 0, 0);
  return Buffer.concat([header, query.subarray(HEADER_BYTES, offset + 4), ...records]);
}

function recordOf(address: string): Buffer {
  const octets = Buffer.from(address.split(".").map(Number));
  const timeToLive = [0, 0];
  const head = words(POINTER_TO_QUESTION, TYPE_A, CLASS_INTERNET, ...timeToLive, octets.length);
  return Buffer.concat([head, octets]);
}

const words = (...values: number[]): Buffer =>
  Buffer.from(values.flatMap((value) => [value >> 8, value & 0xff]));
