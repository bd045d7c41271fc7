// Right requests whose lists are as long as the protocol allows, made from the schemas. The broker has to look at each entry.

import { type ApiName, apis, encodeRequest, type SchemaNode } from "@millrace/protocol";
import type { Names } from "./list-names.js";

export interface LongList {
  readonly api: ApiName;
  readonly path: string;
  readonly maxLength: number;
}

interface Filling {
  readonly names: Names;
  /** The list to fill, and how many entries it gets; all others have one. */
  readonly list: string;
  readonly length: number;
}

/** The lists of a request, by path. */
function listsOf(node: SchemaNode, path = ""): { path: string; maxLength: number }[] {
  switch (node.kind) {
    case "nullable":
      return listsOf(node.inner.node, path);
    case "array":
      return [{ path, maxLength: node.maxLength }, ...listsOf(node.element.node, `${path}[]`)];
    case "map":
    case "tuple":
      return node.fields.flatMap(([name, field]) => listsOf(field.node, `${path}/${name}`));
    default:
      return [];
  }
}

/** Without them a request gets further into the broker. */
const absent: ReadonlySet<string> = new Set([
  "/memberId",
  "/offsets/memberId",
  "/settings/assignor",
]);

/** `number`: of the entry that the value is part of. */
function filled(node: SchemaNode, filling: Filling, path = "", number = 0): unknown {
  const { length, list, names } = filling;
  switch (node.kind) {
    case "integer":
      return /(\[\]|\/partition)$/.test(path)
        ? Math.min(node.max, number)
        : path.endsWith("Ms")
          ? 5_000
          : Math.max(node.min, -1);
    case "text":
      return path.includes("[]") ? names.name(number) : names.outside;
    case "bytes":
      return new Uint8Array(Math.min(node.maxLength, 8));
    case "boolean":
      return false;
    case "uuid":
      return names.topicId(number);
    case "oneOf":
      return node.values[0];
    case "textMap":
      return {};
    case "nullable":
      return absent.has(path) ? null : filled(node.inner.node, filling, path, number);
    case "array":
      return Array.from({ length: path === list ? length : 1 }, (_, index) =>
        filled(node.element.node, filling, `${path}[]`, path === list ? index : number),
      );
    default:
      return Object.fromEntries(
        node.fields.map(([name, field]) => [
          name,
          filled(field.node, filling, `${path}/${name}`, number),
        ]),
      );
  }
}

/** The lists that clients can send. */
export const longLists: readonly LongList[] = Object.entries(apis).flatMap(
  ([api, { caller, request }]) =>
    caller === "node"
      ? []
      : listsOf(request.node).map((list) => ({ ...list, api: api as ApiName })),
);

/** A request whose list is as long as its schema and the size of a frame allow. */
export function longRequest(
  { api, maxLength, path }: LongList,
  names: Names,
  maxFrameBytes: number,
): Uint8Array {
  const encoded = (length: number): Uint8Array => {
    const body = filled(apis[api].request.node, { names, list: path, length });
    return Buffer.concat(encodeRequest(api, 1, body as never));
  };
  const sample = Math.min(maxLength, 1_000);
  const fitting = Math.floor((maxFrameBytes * 0.9 * sample) / encoded(sample).length);
  return encoded(Math.min(maxLength, fitting));
}
