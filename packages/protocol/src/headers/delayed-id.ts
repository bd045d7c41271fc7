// The id of a delayed record, and the key of its envelope. A place in the delay log means another
// record in every cluster, so the id also has a random token, with which the key begins:
//
//   sent by a producer    0 token    8 "MRS1"    12 random
//   copied by a mirror    0 token    8 "MRC"     11 the topic's generation, uint8    12 cut, int32
//
// Clients of the first release with delayed records send 16 random bytes, and their ids are places.

import { readInt32, writeInt32 } from "../bytes/big-endian.js";
import { ENVELOPE_KEY_BYTES } from "../stored/scheduled-record.js";

const ORIGIN_AT = 8;
const CUT_AT = 12;
const SENT = 0x4d525331;
const COPIED = 0x4d5243;

export interface DelayedId {
  readonly partition: number;
  readonly offset: number;
  /** 16 hexadecimal digits; empty in an id that is only a place. */
  readonly token: string;
}

/** The origin of a mirror's copy of an envelope. */
export interface CopyOrigin {
  /** The low byte of the number of promotions in the topic's history. */
  readonly generation: number;
  /** The number of the mirror's cut that brought the copy. */
  readonly cutNumber: number;
}

/** Turns 16 random bytes into the key of a new envelope. */
export function sentKey(random: Uint8Array): Uint8Array {
  writeInt32(random, ORIGIN_AT, SENT);
  return random;
}

export function copyKey(token: string, { cutNumber, generation }: CopyOrigin): Uint8Array {
  const key = new Uint8Array(ENVELOPE_KEY_BYTES);
  key.set(Array.from(token.match(/../g) ?? [], (digits) => Number.parseInt(digits, 16)));
  writeInt32(key, ORIGIN_AT, (COPIED << 8) | (generation & 0xff));
  writeInt32(key, CUT_AT, cutNumber);
  return key;
}

/** Returns undefined unless a mirror has copied the envelope. */
export const copyOriginOf = (key: Uint8Array): CopyOrigin | undefined =>
  readInt32(key, ORIGIN_AT) >> 8 === COPIED
    ? { generation: readInt32(key, ORIGIN_AT) & 0xff, cutNumber: readInt32(key, CUT_AT) }
    : undefined;

const hex = (value: number): string => (value >>> 0).toString(16).padStart(8, "0");

/** Every key has a token, which a mirror's copy keeps. */
export const tokenOf = (key: Uint8Array): string => hex(readInt32(key, 0)) + hex(readInt32(key, 4));

/** Returns the token that the record's id has: none if its sender has made the id from its place. */
export const idTokenOf = (key: Uint8Array): string =>
  readInt32(key, ORIGIN_AT) === SENT || copyOriginOf(key) !== undefined ? tokenOf(key) : "";

/** Returns the id that users see of a delayed record. */
export const delayedIdOf = ({ offset, partition, token }: DelayedId): string =>
  token === "" ? `${partition}-${offset}` : `${partition}-${offset}-${token}`;

/** Returns undefined if the text is no id. */
export function parseDelayedId(id: string): DelayedId | undefined {
  const [, partition, offset, token = ""] =
    /^(\d{1,4})-(\d{1,15})(?:-([0-9a-f]{16}))?$/.exec(id) ?? [];
  return offset === undefined
    ? undefined
    : { partition: Number(partition), offset: Number(offset), token };
}
