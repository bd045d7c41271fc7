// Reading and changing configurations (KIP-339: incremental changes).

import { NAMES_MAX } from "../../limits.js";
import {
  array,
  boolean,
  map,
  nullable,
  oneOf,
  optional,
  sparse,
  text,
  tuple,
  withOptional,
} from "../../schema.js";
import { errorMessage, errorNumber } from "../fields.js";

/** A resource's name: the topic's, the node's id as text; "" for the cluster. */
export const configResourceType = oneOf("topic", "broker", "cluster");

export const describeConfigsRequest = map({
  resources: array(
    map({
      type: configResourceType,
      /** The topic's name; a node's id as text; "" for the cluster. */
      name: text(),
      /** null: all keys. */
      keys: optional(nullable(array(text(), NAMES_MAX)), null),
    }),
    NAMES_MAX,
  ),
});

export const describeConfigsResponse = map({
  resources: array(
    map({
      type: configResourceType,
      name: text(),
      errorCode: errorNumber,
      errorMessage,
      entries: array(
        withOptional<"fallback">()(
          tuple({
            key: text(),
            /** null when sensitive. */
            value: nullable(text()),
            /** "topic", "node", "cluster", "broker" or "default". */
            source: text(64),
            isReadOnly: boolean,
            isSensitive: boolean,
            documentation: optional(nullable(text()), null),
            /** The value that applies without the resource's own. */
            fallback: sparse<string | undefined>(text(), undefined),
          }),
        ),
      ),
    }),
  ),
});

export const alterConfigsRequest = map({
  resources: array(
    map({
      /** "broker" and "cluster" take only the settings that can change while brokers run. */
      type: configResourceType,
      /** The topic's name; a node's id as text; "" for the cluster. */
      name: text(),
      operations: array(
        tuple({
          operation: oneOf("set", "delete", "append", "subtract"),
          key: text(),
          value: nullable(text()),
        }),
        NAMES_MAX,
      ),
    }),
    NAMES_MAX,
  ),
  validateOnly: optional(boolean, false),
});

export const alterConfigsResponse = map({
  resources: array(
    withOptional<"warning">()(
      map({
        type: configResourceType,
        name: text(),
        errorCode: errorNumber,
        errorMessage,
        /** A consequence of the settings that the user should know. */
        warning: sparse<string | undefined>(text(), undefined),
      }),
    ),
  ),
});
