// A map that passes on the keys that its schema does not name, so that a new one needs no change here.

import { plain } from "./cbor/codec.js";
import { CborItem } from "./cbor/reader.js";
import { plainFromWire, plainToWire } from "./cbor/wire-value.js";
import { type Schema, schemaOf } from "./schema.js";

/** No schema checks the values of `Others`, so a broker must check those of a request. */
// @__NO_SIDE_EFFECTS__
export const openMap =
  <Others extends object>() =>
  <Named>(named: Schema<Named>): Schema<Named & Others> =>
    schemaOf<Named & Others>({
      toWire: (value) => ({ ...Object(plainToWire(value)), ...Object(named.toWire(value)) }),
      fromWire(item, path) {
        const wire = item instanceof CborItem ? item.as(plain, path) : item;
        const fields = named.fromWire(wire, path);
        return { ...(plainFromWire(wire) as Others), ...fields };
      },
      node: named.node,
    });
