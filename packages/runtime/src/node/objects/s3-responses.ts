// Reads the two XML documents that S3 sends: an error, and a page of a listing.

import {
  ObjectStoreError,
  type ObjectStoreErrorCode,
  type StoredObject,
} from "../../object-store.js";

const entities: Readonly<Record<string, string>> = {
  amp: "&",
  apos: "'",
  gt: ">",
  lt: "<",
  quot: '"',
};

/** Returns the text of the first element with this name. */
function element(xml: string, name: string): string | undefined {
  return new RegExp(`<${name}>([^<]*)</${name}>`)
    .exec(xml)?.[1]
    ?.replace(/&(?:#(x[\da-f]{1,4}|\d{1,5})|(\w+));/gi, (all, code?: string, entity = "") =>
      code === undefined ? (entities[entity] ?? all) : String.fromCodePoint(Number(`0${code}`)),
    );
}

/** S3 sends these with status 400 or 409, although another attempt can succeed. */
const transient = /^(RequestTimeout|BadDigest|IncompleteBody|OperationAborted)$/;

function codeOf(status: number, name: string): ObjectStoreErrorCode {
  if (name === "NoSuchKey") {
    return "NOT_FOUND";
  }
  if (status === 507 || /Quota|StorageFull/.test(name)) {
    return "STORAGE_FULL";
  }
  if (status === 401 || status === 403 || /^(ExpiredToken|InvalidToken)$/.test(name)) {
    return "ACCESS_DENIED";
  }
  const isTransient = status >= 500 || status === 408 || status === 429 || transient.test(name);
  return isTransient ? "UNAVAILABLE" : "INVALID_REQUEST";
}

/** Only `NoSuchKey` means a missing object: a missing bucket or a proxy's 404 does not. */
export function responseError(action: string, status: number, xml: string): ObjectStoreError {
  const name = element(xml, "Code") ?? "";
  const detail = [`HTTP ${status}`, name, element(xml, "Message")?.slice(0, 300)].filter(Boolean);
  return new ObjectStoreError(codeOf(status, name), `${action}: ${detail.join(", ")}`);
}

export interface ListingPage {
  readonly objects: readonly StoredObject[];
  /** Undefined on the last page. */
  readonly nextToken: string | undefined;
}

/** Returns undefined for anything but a whole page: S3 can send broken XML with status 200. */
export function parseListing(xml: string): ListingPage | undefined {
  const objects = xml
    .split("<Contents>")
    .slice(1)
    .map((it) => ({ key: element(it, "Key") ?? "", sizeBytes: Number(element(it, "Size")) }));
  const isTruncated = element(xml, "IsTruncated") === "true";
  const nextToken = isTruncated ? element(xml, "NextContinuationToken") : undefined;
  const isWhole =
    xml.includes("</ListBucketResult>") &&
    objects.every(({ key, sizeBytes }) => key !== "" && sizeBytes >= 0) &&
    isTruncated === Boolean(nextToken);
  return isWhole ? { objects, nextToken } : undefined;
}
