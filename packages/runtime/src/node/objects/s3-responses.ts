// Reads the two XML documents that S3 sends: an error, and a page of a listing.

import type { IncomingHttpHeaders } from "node:http";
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

export interface Failure {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly xml: string;
}

/** Returns the store's time if it has refused the request's. */
export function skewedTimeOf({ headers, xml }: Failure): number | undefined {
  const timeMs = Date.parse(element(xml, "ServerTime") ?? headers.date ?? "");
  return element(xml, "Code") === "RequestTimeTooSkewed" && timeMs > 0 ? timeMs : undefined;
}

function remedyOf({ headers, xml }: Failure, ownRegion: string): string | undefined {
  const region = String(headers["x-amz-bucket-region"] ?? element(xml, "Region") ?? ownRegion);
  const endpoint = element(xml, "Endpoint");
  if (region !== ownRegion && /^[\w-]{1,64}$/.test(region)) {
    return `the bucket is in the region ${region}, not ${ownRegion}: add ?region=${region} to the URL`;
  }
  if (endpoint !== undefined) {
    return `the bucket is at ${endpoint.slice(0, 300)}: set ?region= or ?endpoint= in the URL`;
  }
  if (/virtual.host|path.style|SecondLevelDomainForbidden/i.test(xml)) {
    return "if the store wants the bucket in the host name, add addressing=virtual to the URL";
  }
  return element(xml, "Code") === "RequestTimeTooSkewed" ? "set this machine's clock" : undefined;
}

/** Only `NoSuchKey` means a missing object: a missing bucket or a proxy's 404 does not. */
export function responseError(action: string, failure: Failure, region: string): ObjectStoreError {
  const { status, xml } = failure;
  const name = element(xml, "Code") ?? "";
  const detail = [`HTTP ${status}`, name, element(xml, "Message")?.slice(0, 300)].filter(Boolean);
  const remedy = remedyOf(failure, region);
  // The next attempt is signed with the store's time.
  const code = skewedTimeOf(failure) === undefined ? codeOf(status, name) : "UNAVAILABLE";
  return new ObjectStoreError(
    code,
    `${action}: ${detail.join(", ")}${remedy ? ` (${remedy})` : ""}`,
    { isArchived: name === "InvalidObjectState" },
  );
}

/** `GLACIER_IR` and the classes for infrequent access are read at once. */
const archiveClasses = /^(GLACIER|DEEP_ARCHIVE)$/;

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
    .map((it) => ({
      key: element(it, "Key") ?? "",
      sizeBytes: Number(element(it, "Size")),
      ...(archiveClasses.test(element(it, "StorageClass") ?? "") && { isArchived: true }),
    }));
  const isTruncated = element(xml, "IsTruncated") === "true";
  const nextToken = isTruncated ? element(xml, "NextContinuationToken") : undefined;
  const isWhole =
    xml.includes("</ListBucketResult>") &&
    objects.every(({ key, sizeBytes }) => key !== "" && sizeBytes >= 0) &&
    isTruncated === Boolean(nextToken);
  return isWhole ? { objects, nextToken } : undefined;
}
