// Turns a URL and the environment into an object store.

import { fileURLToPath } from "node:url";
import { DirectoryObjectStore } from "../../files/directory-object-store.js";
import { checkPrefix, type ObjectStore, ObjectStoreError } from "../../object-store.js";
import type { AbortSignalLike } from "../../platform.js";
import { nodeFileSystem } from "../files/node-file-system.js";
import { nodeClock } from "../node-clock.js";
import { createNodeRandom } from "../node-random.js";
import { type Environment, fromProviderChain, fromVariables } from "./s3-credentials.js";
import { S3ObjectStore } from "./s3-object-store.js";

const PARAMETERS: readonly string[] = ["endpoint", "region", "credentials", "addressing"];
const PROXY_VARIABLES = ["HTTPS_PROXY", "https_proxy", "HTTP_PROXY", "http_proxy"];

export interface OpenOptions {
  readonly signal?: AbortSignalLike | undefined;
  readonly environment?: Environment;
}

/** The message omits the URL, which may hold a secret. */
const invalid = (problem: string): ObjectStoreError =>
  new ObjectStoreError("INVALID_REQUEST", `cannot open the object store: ${problem}`);

/** @throws ObjectStoreError `INVALID_REQUEST` */
export function openObjectStore(text: string, options: OpenOptions = {}): ObjectStore {
  const { environment = process.env, signal } = options;
  const url = URL.canParse(text) ? new URL(text) : undefined;
  if (url !== undefined && text.startsWith("file:///")) {
    const runtime = { clock: nodeClock, fileSystem: nodeFileSystem, random: createNodeRandom() };
    return new DirectoryObjectStore(runtime, directoryOf(text));
  }
  if (url?.protocol !== "s3:" || url.host === "" || url.username + url.password !== "") {
    throw invalid("expected s3://BUCKET/PREFIX or file:///PATH, without credentials");
  }
  const { host: bucket, pathname, searchParams } = url;
  if ([...searchParams.keys()].some((name) => !PARAMETERS.includes(name))) {
    throw invalid(`the URL takes only the parameters ${PARAMETERS.join(", ")}`);
  }
  const source = searchParams.get("credentials");
  if (source !== null && source !== "aws") {
    throw invalid("the parameter credentials takes only the value aws");
  }
  const addressing = searchParams.get("addressing") ?? undefined;
  if (addressing !== undefined && addressing !== "virtual" && addressing !== "path") {
    throw invalid("the parameter addressing takes the values virtual and path");
  }
  const setting = (name: string, ...variables: string[]): string | undefined =>
    [searchParams.get(name), ...variables.map((it) => environment[it])].find(Boolean) ?? undefined;
  const region = setting("region", "AWS_REGION", "AWS_DEFAULT_REGION") ?? "us-east-1";
  const endpoint = setting("endpoint", "AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL");
  return new S3ObjectStore({
    bucketUrl: bucketUrl(bucket, region, endpoint, addressing),
    proxyVariable: PROXY_VARIABLES.find((name) => environment[name]),
    prefix: pathname.length > 1 ? checkPrefix(pathname.slice(1)) : "",
    region,
    credentials: source === "aws" ? fromProviderChain(region) : fromVariables(environment),
    signal,
  });
}

/** A URL parser drops all text from `?` or `#` on, which would name another directory. */
function directoryOf(url: string): string {
  const problem = "a file URL needs %23 for #, %3F for ? and %25 for %, and cannot hold %2F";
  if (/[?#]/.test(url)) {
    throw invalid(problem);
  }
  try {
    return fileURLToPath(url);
  } catch {
    throw invalid(problem);
  }
}

/**
 * By default only Amazon gets the bucket in the host name, and only a name without dots, because its
 * certificates cover no other.
 */
export function bucketUrl(
  bucket: string,
  region: string,
  endpoint: string | undefined,
  addressing?: "virtual" | "path",
): string {
  if (endpoint === undefined) {
    const host = `s3.${region}.amazonaws.com`;
    const isInPath = addressing === undefined ? bucket.includes(".") : addressing === "path";
    return isInPath ? `https://${host}/${bucket}` : `https://${bucket}.${host}`;
  }
  if (!/^https?:\/\/[^@?#]+$/.test(endpoint) || !URL.canParse(endpoint)) {
    throw invalid("expected an endpoint such as https://HOST:PORT");
  }
  const base = endpoint.replace(/\/$/, "");
  const url = addressing === "virtual" ? base.replace("://", `://${bucket}.`) : `${base}/${bucket}`;
  if (!URL.canParse(url)) {
    throw invalid("addressing=virtual needs an endpoint with a host name, not an IP address");
  }
  return url;
}
