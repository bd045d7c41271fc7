// Keeps each mirror's stored cut in `__millrace_cuts`. A cut changes every few seconds and holds
// the groups' positions, which is too much for the metadata.

import { MIRROR_CUTS_TOPIC } from "@millrace/controller/internal";
import type { Coordinator, StateMachine, StoreMap } from "@millrace/coordinator";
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
} from "@millrace/protocol";
import type { ShardHost } from "../../../coordinators/shard-host.js";
import { type StoredCut, storedCut } from "../../../cuts/stored-cut.js";
import { decodeChecked } from "../../../nodes/command-codec.js";
import type { MirrorBroker } from "../services.js";

const BATCH_BYTES_MAX = 4 * 1024 * 1024;
const CUT_BYTES_MAX = BATCH_BYTES_MAX - 4096;

const name = text(249);
/** `revision` grows with each write. `cut`: a `stored-cut` as CBOR; null: there is none. */
const entry = map({ revision: integer(0), cut: nullable(bytes(BATCH_BYTES_MAX)) });
const entryKind = { type: 1, version: 0, body: entry };
type Entry = Infer<typeof entry>;

/** A read gets no `cut` if its `revision` is current. A write is refused unless it is. */
const command = map({ name, isWrite: boolean, entry });
type Command = Infer<typeof command>;
type Change = { readonly name: string; readonly entry: Entry };

const NO_ENTRY: Entry = { revision: 0, cut: null };

const machine: StateMachine<StoreMap<string, Entry>, Command, Entry, Change> = {
  notLeader: "NOT_COORDINATOR",
  codec: {
    encode: (change) => ({
      key: encodeCbor(change.name, name),
      value: encodeRecordValue(entryKind, change.entry),
    }),
    decode(key, value) {
      const { body, type, version } = openRecordValue(value as Uint8Array);
      if (type !== entryKind.type || version > entryKind.version) {
        throw new MillraceError("UNSUPPORTED_VERSION", "a newer release wrote a mirror's cut");
      }
      return { name: decodeChecked(key as Uint8Array, name), entry: body.as(entry, "cut") };
    },
  },
  create: (store) => store.map("cuts"),
  decide(entries, { entry: given, isWrite, name: mirror }) {
    const stored = entries.get(mirror) ?? NO_ENTRY;
    const isCurrent = stored.revision === given.revision;
    if (!isWrite) {
      return { answer: isCurrent ? { ...stored, cut: null } : stored };
    }
    if (!isCurrent) {
      return { error: "INVALID_UPDATE_VERSION", message: "another controller stored a cut first" };
    }
    const next = { ...given, revision: stored.revision + 1 };
    return { answer: { ...next, cut: null }, records: [{ name: mirror, entry: next }] };
  },
  apply(entries, { entry: { cut, revision }, name: mirror }) {
    // A view would keep the whole batch in memory.
    entries.set(mirror, { revision, cut: cut && new Uint8Array(cut) });
  },
  lead: () => ({ answer: undefined }),
};

/** A mirror's cut as of a read or a write. */
export interface CutEntry {
  readonly revision: number;
  readonly cut: StoredCut | undefined;
}

export const NO_CUT: CutEntry = { revision: 0, cut: undefined };

type Machines = { readonly cuts: Coordinator<StoreMap<string, Entry>, Command, Entry> };

export class CutStore {
  readonly #broker: MirrorBroker;
  readonly #host: ShardHost<Machines, Command, Entry>;
  readonly #known = new Map<string, CutEntry>();

  constructor(broker: MirrorBroker) {
    this.#broker = broker;
    this.#host = broker.shards.add({
      subject: "the cuts of mirrors",
      topic: MIRROR_CUTS_TOPIC,
      partitions: 1,
      config: {
        "max.message.bytes": String(BATCH_BYTES_MAX),
        "segment.bytes": String(2 * BATCH_BYTES_MAX),
      },
      machines: (shard) => ({ cuts: shard.host(machine) }),
      commands: {
        request: command,
        response: () => entry,
        partitionOf: () => 0,
        execute: ({ cuts }, request) => cuts.submit(request),
      },
    });
  }

  get exists(): boolean {
    return this.#broker.controller.image.topicsByName.get(MIRROR_CUTS_TOPIC)?.isInternal === true;
  }

  /** Creates the topic, which raises `metadata.version`. */
  async prepare(): Promise<void> {
    await this.#host.locate(() => 0);
  }

  /** Returns the entry of this broker's last read or write; undefined before the first. */
  known(mirror: string): CutEntry | undefined {
    return this.exists ? this.#known.get(mirror) : NO_CUT;
  }

  async read(mirror: string): Promise<CutEntry> {
    if (!this.exists) {
      return NO_CUT;
    }
    const known = this.#known.get(mirror) ?? NO_CUT;
    const request = {
      name: mirror,
      isWrite: false,
      entry: { revision: known.revision, cut: null },
    };
    const { cut, revision } = await this.#host.submit(request);
    return this.#remember(
      mirror,
      revision === known.revision
        ? known
        : { revision, cut: cut === null ? undefined : decodeChecked(cut, storedCut) },
    );
  }

  /** @throws MillraceError `INVALID_UPDATE_VERSION` unless `revision` is the stored one */
  async write(mirror: string, { cut, revision }: CutEntry): Promise<CutEntry> {
    const encoded = cut === undefined ? null : encodeCbor(cut, storedCut);
    if ((encoded?.length ?? 0) > CUT_BYTES_MAX) {
      const message = `the source's cut has more than ${CUT_BYTES_MAX} bytes of partitions and group positions: split the mirror by a narrower pattern`;
      throw new MillraceError("MESSAGE_TOO_LARGE", message);
    }
    const request = { name: mirror, isWrite: true, entry: { revision, cut: encoded } };
    return this.#remember(mirror, { cut, revision: (await this.#host.submit(request)).revision });
  }

  #remember(mirror: string, found: CutEntry): CutEntry {
    if (found.revision >= (this.#known.get(mirror)?.revision ?? 0)) {
      this.#known.set(mirror, found);
    }
    return found;
  }
}
