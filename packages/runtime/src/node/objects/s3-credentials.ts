// The two sources of an S3 login: variables and their files, or the provider chain of AWS's SDK.

import { readFile } from "node:fs/promises";
import { toError } from "../../errors.js";
import { ObjectStoreError } from "../../object-store.js";

export type Environment = Readonly<Record<string, string | undefined>>;

export interface S3Credentials {
  readonly accessKeyId: string;
  readonly secretAccessKey: string;
  readonly sessionToken?: string;
}

/** @throws ObjectStoreError `ACCESS_DENIED` */
export type CredentialSource = () => Promise<S3Credentials>;

const noLogin = (problem: string, cause?: unknown): ObjectStoreError =>
  new ObjectStoreError("ACCESS_DENIED", `cannot log in to the object store: ${problem}`, { cause });

/** Files are read for each request, so that rotated secrets need no restart. */
export function fromVariables(environment: Environment): CredentialSource {
  const read = async (name: string): Promise<string | undefined> => {
    const path = environment[`${name}_FILE`];
    try {
      return (path ? await readFile(path, "utf8") : environment[name])?.trim() || undefined;
    } catch (cause) {
      throw noLogin(`cannot read ${name}_FILE: ${toError(cause).message}`, cause);
    }
  };
  return async () => {
    const accessKeyId = await read("AWS_ACCESS_KEY_ID");
    const secretAccessKey = await read("AWS_SECRET_ACCESS_KEY");
    const sessionToken = await read("AWS_SESSION_TOKEN");
    if (accessKeyId === undefined || secretAccessKey === undefined) {
      throw noLogin(
        "set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or add credentials=aws to the URL for a role or profile",
      );
    }
    return { accessKeyId, secretAccessKey, ...(sessionToken !== undefined && { sessionToken }) };
  };
}

async function loadProviderChain(region: string): Promise<CredentialSource> {
  try {
    const { defaultProvider } = await import("@aws-sdk/credential-provider-node");
    return defaultProvider({ clientConfig: { region } });
  } catch (cause) {
    const remedy = "run `npm install @aws-sdk/credential-provider-node` beside Millrace";
    throw noLogin(`credentials=aws needs AWS's credential providers: ${remedy}`, cause);
  }
}

/** Roles and profiles. The provider chain caches the login, and renews it before it expires. */
export function fromProviderChain(region: string): CredentialSource {
  let chain: Promise<CredentialSource> | undefined;
  return async () => {
    chain ??= loadProviderChain(region);
    const provide = await chain;
    try {
      const { accessKeyId, secretAccessKey, sessionToken } = await provide();
      return { accessKeyId, secretAccessKey, ...(sessionToken !== undefined && { sessionToken }) };
    } catch (cause) {
      throw noLogin(toError(cause).message, cause);
    }
  };
}
