// The requests and answers of the controller's commands as bytes. They are plain values: maps,
// lists, texts, whole numbers, true, false, null and byte strings.

import { checkedItem, decodeCbor, type Schema } from "@millrace/protocol";

/** One change of all partitions of a large cluster. */
const ITEMS_MAX = 20_000_000;

/** @throws ProtocolError `INVALID_REQUEST` */
export const decodePlain = (bytes: Uint8Array): unknown =>
  decodeCbor(bytes, { maxItems: ITEMS_MAX });

/** @throws ProtocolError `INVALID_REQUEST` naming the field that does not fit the schema */
export const decodeChecked = <T>(bytes: Uint8Array, schema: Schema<T>): T =>
  checkedItem(bytes, { maxItems: ITEMS_MAX }).as(schema, "");
