// The one map on the wire whose keys the user chooses.

import { isKey } from "./cbor/check.js";
import { isWireMap } from "./cbor/wire-value.js";
import { type Schema, schemaOf, text } from "./schema.js";
import { below, mismatch, unwritable } from "./schema-mismatch.js";

type TextMap = Readonly<Record<string, string>>;

const anyText = text();

/** A map from text to text: configurations. */
export const textMap: Schema<TextMap> = schemaOf({
  toWire(value: TextMap) {
    const wire: Record<string, unknown> = {};
    for (const [key, item] of Object.entries(value)) {
      try {
        if (!isKey(key)) {
          throw unwritable("", "another name");
        }
        anyText.toWire(key);
        wire[key] = anyText.toWire(item);
      } catch (error) {
        throw below(error, key);
      }
    }
    return wire;
  },
  fromWire(wire, path) {
    if (!isWireMap(wire)) {
      throw mismatch(path, "a map");
    }
    for (const [key, item] of Object.entries(wire)) {
      if (typeof item !== "string") {
        throw below(mismatch(key, "text"), path);
      }
    }
    return wire as TextMap;
  },
  node: { kind: "textMap" },
});
