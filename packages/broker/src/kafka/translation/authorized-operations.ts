// A client's permitted operations, as the bit set in Kafka's responses.

import type { Access, ResourceType } from "../../security/access.js";

const NOT_ASKED = -2147483648;

export const authorizedOperations = (
  access: Access,
  { name, type }: { readonly type: ResourceType; readonly name: string },
  isAsked: boolean,
): number => (isAsked ? access.operationsOn(type, name) : NOT_ASKED);
