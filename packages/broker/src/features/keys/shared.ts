// The part of the keys' feature that other features may import.

import type { NativeOperation } from "../../handlers/base/handler.js";

/** A member is undefined on a broker without this feature. */
export interface KeysShares {
  /** The operations, for a key whose partition this broker leads. They need no connection. */
  readonly keys?: {
    readonly [Name in "appendKeys" | "fetchKeys" | "readKey"]: NativeOperation<Name>;
  };
}
