// Keys are compared by their bytes, so `{ a, b }` and `{ b, a }` are two keys in JSON and in CBOR.
// A client remembers the order in which it has first written each set of fields to a topic.

import { refusal } from "@millrace/client-core";
import type { SchemaRegistry } from "@millrace/client-schemas";
import { innerOfNullable, type SerdeLike, toSerde } from "./serde.js";

/** Bounds the memory for keys whose field names are data. */
const ORDERS_MAX = 10_000;

/** The form of a key that has the same bytes, and is not checked. */
const RAW_KEYS = {
  json: "JSON.stringify(key) as a text() key",
  cbor: "cbor().serialize(key) as a bytes() key",
} as const;

type Encoding = keyof typeof RAW_KEYS;

/** The field names of one object in a key. */
export interface FieldOrder {
  readonly path: string;
  readonly names: readonly string[];
}

/** Returns the objects in a key whose fields can come in more than one order. */
export function fieldOrdersOf(key: unknown, path = "key"): FieldOrder[] {
  if (typeof key !== "object" || key === null || "toJSON" in key || ArrayBuffer.isView(key)) {
    return [];
  }
  const fields = key as Readonly<Record<string, unknown>>;
  const names = Object.keys(key).filter((name) => fields[name] !== undefined);
  const orders: FieldOrder[] = names.length > 1 && !Array.isArray(key) ? [{ path, names }] : [];
  for (const name of names) {
    if (typeof fields[name] === "object") {
      orders.push(...fieldOrdersOf(fields[name], `${path}.${name}`));
    }
  }
  return orders;
}

const idOf = (topic: string, path: string, names: readonly string[]): string =>
  `${topic}\n${path}\n${names.join("\n")}`;

const isSame = (one: readonly string[], other: readonly string[]): boolean =>
  one.length === other.length && one.every((name, index) => name === other[index]);

export class KeyOrders {
  readonly #encoding: Encoding;
  /** By topic, path and sorted names. */
  readonly #first = new Map<string, readonly string[]>();
  /** The orders of each topic's last key. The next one mostly has the same, and then needs no look-up. */
  readonly #last = new Map<string, readonly FieldOrder[]>();

  constructor(encoding: Encoding) {
    this.#encoding = encoding;
  }

  /** Remembers the orders of a key that is written. */
  note(topic: string, orders: readonly FieldOrder[]): void {
    const last = this.#last.get(topic);
    const isKnown = ({ names, path }: FieldOrder, index: number): boolean =>
      last?.[index]?.path === path && isSame(last[index].names, names);
    if (orders.every(isKnown) || this.#first.size >= ORDERS_MAX) {
      return;
    }
    this.#last.set(topic, orders);
    for (const { names, path } of orders) {
      const id = idOf(topic, path, names.toSorted());
      if (!this.#first.has(id)) {
        this.#first.set(id, names);
      }
    }
  }

  /** As `note`. @throws MillraceError `INVALID_CONFIG_VALUE` if the client has written another order */
  demand(topic: string, orders: readonly FieldOrder[]): void {
    for (const { names, path } of orders) {
      const first = this.#first.get(idOf(topic, path, names.toSorted()));
      if (first !== undefined && !isSame(first, names)) {
        throw refusal(
          `${path}: this client has written keys of ${topic} with the fields in the order ${first.join(", ")}, so the order ${names.join(", ")} would be another key. Use one order. To reach a key that is stored with this one, pass ${RAW_KEYS[this.#encoding]}`,
        );
      }
    }
    this.note(topic, orders);
  }
}

/** By the one registry that all topics and tables of a client share. */
const ofClients = new WeakMap<SchemaRegistry, Record<Encoding, KeyOrders>>();

/** Returns the client's orders, or undefined if the order of fields does not change the codec's bytes. */
export function keyOrdersFor<In, Out>(
  codec: SerdeLike<In, Out> | undefined,
  registry: SchemaRegistry,
): KeyOrders | undefined {
  const encoding = codec && toSerde(innerOfNullable(codec) ?? codec).encoding;
  if (encoding !== "json" && encoding !== "cbor") {
    return undefined;
  }
  const orders = ofClients.get(registry) ?? {
    json: new KeyOrders("json"),
    cbor: new KeyOrders("cbor"),
  };
  ofClients.set(registry, orders);
  return orders[encoding];
}
