// Protobuf's JSON mapping (ProtoJSON). Fields are printed by their declared names, and a 64-bit
// integer as a number unless a double would round it. Every parser of the mapping accepts both.

import { decimalOf, rescaled } from "../encoding/decimal.js";
import { parseExactJson, shortFloat } from "../encoding/exact-json.js";
import type { JsonMapping } from "./proto-messages.js";
import type { Scalar } from "./proto-scalars.js";
import { wellKnownJson } from "./well-known-json.js";

const NUMBER = /^-?(0|[1-9]\d*)(\.\d+)?(e[+-]?\d+)?$/i;

/** Returns the value that a string spells. A string of the wrong form stays, and is refused later. */
function unquoted(text: string, { kinds }: Scalar, name: string): unknown {
  if (name === "bytes") {
    const standard = text.replaceAll("-", "+").replaceAll("_", "/");
    return standard.padEnd(4 * Math.ceil(text.length / 4), "=");
  }
  if (kinds.includes("integer")) {
    const decimal = decimalOf(text);
    return (decimal && rescaled(decimal, 0)) ?? text;
  }
  return kinds.includes("number") && NUMBER.test(text) ? parseExactJson(text) : text;
}

function printed(value: unknown, name: string): unknown {
  return name === "float" ? shortFloat(value as number) : value;
}

function scalar(type: Scalar, name: string): Scalar {
  const isNull = name === "google.protobuf.NullValue";
  return {
    ...type,
    takesNull: isNull,
    zero: isNull ? null : type.zero,
    read(input) {
      const value = type.read(input);
      return isNull ? null : printed(value, name);
    },
    write(out, value) {
      const given = typeof value === "string" ? unquoted(value, type, name) : value;
      type.write(out, isNull ? (given ?? 0) : given, "json");
    },
  };
}

export const protoJson: JsonMapping = { scalar, wellKnown: wellKnownJson };
