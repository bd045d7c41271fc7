// Lays out a schema for people.

import type { Schema } from "../schema.js";

const tokens = /"[^"\\]*(?:\\.[^"\\]*)*"|\{\s*\}|\[\s*\]|[{}[\],:]|[^\s"{}[\],:]+/g;

/** Indents JSON token by token, so that large numbers and the order of keys stay as they are. */
export function schemaText({ schema, schemaType }: Schema): string {
  if (schemaType === "PROTOBUF") {
    return schema.trimEnd();
  }
  let depth = 0;
  const lineBreak = (change: number): string => {
    depth = Math.max(0, depth + change);
    return `\n${"  ".repeat(depth)}`;
  };
  const laidOut = (token: string): string => {
    if (token === "{" || token === "[" || token === ",") {
      return token + lineBreak(token === "," ? 0 : 1);
    }
    if (token === "}" || token === "]") {
      return lineBreak(-1) + token;
    }
    return token === ":" ? ": " : token;
  };
  return (schema.match(tokens) ?? []).map(laidOut).join("");
}
