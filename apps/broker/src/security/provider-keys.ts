// The public keys of an identity provider: where they come from, and how long they are used. They
// come from the operator's setting or the provider's discovery document, never from an address in a
// token.

import { setTimeout as sleep } from "node:timers/promises";
import { reasonOf } from "@millrace/protocol";
import type { Clock } from "@millrace/runtime";
import { createLocalJWKSet, errors, type JSONWebKeySet, type JWTVerifyGetKey } from "jose";
import { keysUrlProblem } from "../settings/server-options.js";
import { readSettingFile } from "../settings/setting-files.js";

const TIMEOUT_MS = 5_000;
/** Tokens with unknown key ids cause at most one request in this time. */
const COOLDOWN_MS = 1_000;
/** A revoked key is trusted for this long at most, while the provider answers. */
const FRESH_MS = 5 * 60_000;
/** The last keys are used for this long after the first failed request. */
const OUTAGE_MS = 10 * 60_000;

export interface ProviderKeysOptions {
  readonly issuer: string;
  /** The URL or file of a JSON Web Key Set. Default: the `jwks_uri` of the discovery document. */
  readonly keys?: string | undefined;
  readonly clock: Pick<Clock, "nowMs">;
}

export class ProviderKeys {
  readonly #options: ProviderKeysOptions;
  #current: { readonly find: JWTVerifyGetKey; readonly loadedMs: number } | undefined;
  #loading: Promise<JWTVerifyGetKey> | undefined;
  #requestedMs = Number.NEGATIVE_INFINITY;
  #failingSinceMs: number | undefined;

  constructor(options: ProviderKeysOptions) {
    this.#options = options;
  }

  /**
   * Finds a token's key. An unknown key id loads the keys again: providers sign with a new key at
   * once.
   */
  readonly find: JWTVerifyGetKey = async (header, token) => {
    const before = this.#current;
    const find = await this.#usable();
    try {
      return await find(header, token);
    } catch (error) {
      if (!(error instanceof errors.JWKSNoMatchingKey) || this.#current !== before) {
        throw error;
      }
      return await (await this.load())(header, token);
    }
  };

  /** Loads the keys. Concurrent calls share one request. @throws Error with the cause */
  load(): Promise<JWTVerifyGetKey> {
    this.#loading ??= this.#load().finally(() => {
      this.#loading = undefined;
    });
    return this.#loading;
  }

  async #usable(): Promise<JWTVerifyGetKey> {
    const nowMs = this.#options.clock.nowMs();
    const current = this.#current;
    if (current === undefined || nowMs - (this.#failingSinceMs ?? nowMs) > OUTAGE_MS) {
      return await this.load();
    }
    if (nowMs - current.loadedMs <= FRESH_MS) {
      return current.find;
    }
    const reloaded = this.load().catch(() => current.find);
    // During an outage, logins do not wait for each further attempt.
    return this.#failingSinceMs === undefined ? await reloaded : current.find;
  }

  async #load(): Promise<JWTVerifyGetKey> {
    const { clock } = this.#options;
    const waitMs = Math.min(COOLDOWN_MS, this.#requestedMs + COOLDOWN_MS - clock.nowMs());
    if (waitMs > 0) {
      await sleep(waitMs);
    }
    this.#requestedMs = clock.nowMs();
    try {
      const find = await this.#read();
      this.#current = { find, loadedMs: clock.nowMs() };
      this.#failingSinceMs = undefined;
      return find;
    } catch (error) {
      this.#failingSinceMs ??= clock.nowMs();
      throw error;
    }
  }

  async #read(): Promise<JWTVerifyGetKey> {
    const source = this.#options.keys ?? (await discoverKeysUrl(this.#options.issuer));
    const text = /^https?:\/\//i.test(source)
      ? await get(source)
      : await readSettingFile("--oidc-keys", source);
    try {
      return createLocalJWKSet(JSON.parse(text) as JSONWebKeySet);
    } catch {
      throw new Error(`${source} is not a JSON Web Key Set ({"keys": [...]})`);
    }
  }
}

async function get(url: string): Promise<string> {
  const options = { redirect: "error", signal: AbortSignal.timeout(TIMEOUT_MS) } as const;
  const response = await fetch(url, options).catch((error: Error) => {
    throw new Error(`${url} cannot be reached: ${reasonOf(error.cause ?? error)}`);
  });
  const text = await response.text();
  if (!response.ok) {
    const needsLogin = response.status === 401 || response.status === 403;
    const remedy = needsLogin ? "; save its keys in a file, and name that with --oidc-keys" : "";
    throw new Error(`${url} responded with status ${response.status}${remedy}`);
  }
  return text;
}

/** OpenID Connect Discovery 1.0, section 4. */
async function discoverKeysUrl(issuer: string): Promise<string> {
  const url = `${issuer.replace(/\/$/, "")}/.well-known/openid-configuration`;
  const text = await get(url);
  let document: { readonly issuer?: unknown; readonly jwks_uri?: unknown };
  try {
    document = { ...JSON.parse(text) };
  } catch {
    throw new Error(`${url} is not JSON`);
  }
  if (document.issuer !== issuer) {
    const named = JSON.stringify(document.issuer);
    throw new Error(`${url} describes the issuer ${named}; --oidc-issuer must be exactly that`);
  }
  if (keysUrlProblem(document.jwks_uri) !== undefined) {
    const named = JSON.stringify(document.jwks_uri);
    throw new Error(`${url} has the jwks_uri ${named}, which is not an https:// address`);
  }
  return String(document.jwks_uri);
}
