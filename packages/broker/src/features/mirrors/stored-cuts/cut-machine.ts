// The state machine of `__millrace_cuts`. A cut that exceeds one record is stored in parts, and a
// last record makes it the mirror's cut. Successive cuts use different keys for their parts, so a
// write that breaks off leaves the earlier cut whole.

import type { StateMachine, StoreMap } from "@millrace/coordinator";
import {
  boolean,
  bytes,
  encodeCbor,
  encodeRecordValue,
  type Infer,
  integer,
  MillraceError,
  map,
  nullable,
  openRecordValue,
  text,
  tuple,
} from "@millrace/protocol";
import { assertInvariant, joined } from "@millrace/runtime";
import { decodeChecked } from "../../../nodes/command-codec.js";

export const BATCH_BYTES_MAX = 4 * 1024 * 1024;
/** The largest cut in one record, which every release reads. */
export const PART_BYTES_MAX = BATCH_BYTES_MAX - 4096;
/** A cut travels between nodes in one request. */
export const CUT_BYTES_MAX = 48 * 1024 * 1024;

const name = text(249);
/** `revision` grows with each write. `cut`: a `stored-cut` as CBOR; null: there is none. */
export const entry = map({ revision: integer(0), cut: nullable(bytes(CUT_BYTES_MAX)) });
export type Entry = Infer<typeof entry>;

/** A read gets no `cut` if its `revision` is current. A write is refused unless it is. */
export const command = map({ name, isWrite: boolean, entry });
export type Command = Infer<typeof command>;

/** `side` is the cut's revision modulo 2. */
const partKey = tuple({ name, side: integer(0), index: integer(0) });
type PartKey = Infer<typeof partKey>;
const divided = map({ revision: integer(0), parts: integer(1) });
type Head = Entry | Infer<typeof divided>;

const entryKind = { type: 1, version: 0, body: entry };
const dividedKind = { type: 2, version: 0, body: divided };
const partKind = { type: 3, version: 0, body: map({ bytes: bytes(PART_BYTES_MAX) }) };

type Change =
  | { readonly name: string; readonly head: Head }
  | { readonly part: PartKey; readonly bytes: Uint8Array | null };

export interface CutTables {
  readonly heads: StoreMap<string, Head>;
  readonly parts: StoreMap<string, Uint8Array>;
}

const idOf = ({ index, name: mirror, side }: PartKey): string => `${side} ${index} ${mirror}`;

function partKeys(mirror: string, revision: number, count: number): PartKey[] {
  return Array.from({ length: count }, (_, index) => ({ name: mirror, side: revision % 2, index }));
}

function cutOf({ parts }: CutTables, mirror: string, head: Head): Uint8Array | null {
  if ("cut" in head) {
    return head.cut;
  }
  const all = partKeys(mirror, head.revision, head.parts).map((key) => {
    const part = parts.get(idOf(key));
    assertInvariant(part !== undefined, "a cut's parts are stored before its head", key);
    return part;
  });
  return joined(all);
}

/** Returns the new parts, then the head, then the deletions of all other parts. */
function changesFor({ parts }: CutTables, mirror: string, { cut, revision }: Entry): Change[] {
  const isDivided = cut !== null && cut.length > PART_BYTES_MAX;
  const written = isDivided
    ? partKeys(mirror, revision, Math.ceil(cut.length / PART_BYTES_MAX)).map((part) => {
        const start = part.index * PART_BYTES_MAX;
        return { part, bytes: cut.subarray(start, start + PART_BYTES_MAX) };
      })
    : [];
  const most = Math.ceil(CUT_BYTES_MAX / PART_BYTES_MAX);
  const deleted = [
    ...partKeys(mirror, revision, most).slice(written.length),
    ...partKeys(mirror, revision + 1, most),
  ]
    .filter((part) => parts.has(idOf(part)))
    .map((part) => ({ part, bytes: null }));
  const head = isDivided ? { revision, parts: written.length } : { revision, cut };
  return [...written, { name: mirror, head }, ...deleted];
}

export const cutMachine: StateMachine<CutTables, Command, Entry, Change> = {
  notLeader: "NOT_COORDINATOR",
  codec: {
    encode(change) {
      if ("part" in change) {
        const value = change.bytes && encodeRecordValue(partKind, { bytes: change.bytes });
        return { key: encodeCbor(change.part, partKey), value };
      }
      const { head } = change;
      const value =
        "cut" in head ? encodeRecordValue(entryKind, head) : encodeRecordValue(dividedKind, head);
      return { key: encodeCbor(change.name, name), value };
    },
    decode(storedKey, value) {
      const key = storedKey as Uint8Array;
      if (value === null) {
        return { part: decodeChecked(key, partKey), bytes: null };
      }
      const { body, type, version } = openRecordValue(value);
      if (type > partKind.type || version > 0) {
        throw new MillraceError("UNSUPPORTED_VERSION", "a newer release wrote a mirror's cut");
      }
      if (type === partKind.type) {
        return { part: decodeChecked(key, partKey), ...body.as(partKind.body, "part of a cut") };
      }
      const head = type === dividedKind.type ? body.as(divided, "cut") : body.as(entry, "cut");
      return { name: decodeChecked(key, name), head };
    },
  },
  create: (store) => ({ heads: store.map("cuts"), parts: store.map("parts of cuts") }),
  decide(tables, { entry: given, isWrite, name: mirror }) {
    const head = tables.heads.get(mirror) ?? { revision: 0, cut: null };
    const isCurrent = head.revision === given.revision;
    if (!isWrite) {
      const cut = isCurrent ? null : cutOf(tables, mirror, head);
      return { answer: { revision: head.revision, cut } };
    }
    if (!isCurrent) {
      return { error: "INVALID_UPDATE_VERSION", message: "another controller stored a cut first" };
    }
    const revision = head.revision + 1;
    const records = changesFor(tables, mirror, { revision, cut: given.cut });
    return { answer: { revision, cut: null }, records, isDivisible: records.length > 1 };
  },
  // A view would keep the whole batch in memory, so all bytes are copied.
  apply({ heads, parts }, change) {
    if ("head" in change) {
      const { head } = change;
      const copy = "cut" in head ? { ...head, cut: head.cut && new Uint8Array(head.cut) } : head;
      heads.set(change.name, copy);
    } else if (change.bytes === null) {
      parts.delete(idOf(change.part));
    } else {
      parts.set(idOf(change.part), new Uint8Array(change.bytes));
    }
  },
  lead: () => ({ answer: undefined }),
};
