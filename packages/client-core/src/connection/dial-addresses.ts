// Chooses the URL to dial for an address that a broker advertises. Behind a proxy that ends TLS, a
// broker sees no TLS, and advertises the client's own address with `ws://`.

import type { Logger } from "@millrace/runtime";
import { parseBrokerUrl } from "./bootstrap.js";

interface Address {
  readonly isSecure: boolean;
  readonly host: string;
  /** Undefined for the scheme's default. */
  readonly port: string | undefined;
  readonly path: string;
}

/** Splits a result of `parseBrokerUrl`. */
function split(url: string): Address {
  const [, secure, host = "", port, path = ""] =
    /^ws(s?):\/\/(\[.*?\]|[^:/?]+)(?::(\d+))?(.*)$/s.exec(url) ?? [];
  return { isSecure: secure === "s", host, port, path };
}

/** A `Host` header omits the default port of the client's scheme, so no port may also mean 443. */
function isSamePort(plain: Address, secure: Address): boolean {
  const port = secure.port ?? "443";
  return plain.port === undefined ? port === "443" || port === "80" : plain.port === port;
}

export class DialAddresses {
  readonly #given: readonly string[];
  readonly #logger: Pick<Logger, "warn"> | undefined;
  /** Empty for a client that was given no `wss://` address. */
  readonly #secure: Set<string>;
  readonly #reported = new Set<string>();

  /** @param given the client's bootstrap addresses, as `parseBootstrap` returns them */
  constructor(given: readonly string[], logger?: Pick<Logger, "warn">) {
    this.#given = given;
    this.#logger = logger;
    this.#secure = new Set(given.filter((url) => split(url).isSecure));
  }

  /**
   * Returns the URL to dial. A host and port that the client reaches with TLS keep it, unless the
   * user has also named the plain address.
   * @throws MillraceError `INVALID_ARGUMENT`
   */
  urlFor(advertised: string): string {
    const url = parseBrokerUrl(advertised);
    if (this.#secure.size === 0 || this.#given.includes(url)) {
      return url;
    }
    const address = split(url);
    if (address.isSecure) {
      this.#secure.add(url);
      return url;
    }
    return this.#secured(address) ?? this.#reportPlain(url);
  }

  /** Whether the client was given only `wss://`, and `url` is without TLS. */
  isDowngrade(url: string): boolean {
    return !split(url).isSecure && this.#given.every((given) => split(given).isSecure);
  }

  #secured(plain: Address): string | undefined {
    for (const url of this.#secure) {
      const secure = split(url);
      if (secure.host === plain.host && isSamePort(plain, secure)) {
        // An advertised path selects one of several brokers behind the proxy.
        const origin = url.slice(0, url.length - secure.path.length);
        return origin + (plain.path || secure.path);
      }
    }
    return undefined;
  }

  #reportPlain(url: string): string {
    if (this.isDowngrade(url) && !this.#reported.has(url)) {
      this.#reported.add(url);
      this.#logger?.warn(
        { url, bootstrap: this.#given.join() },
        "a broker advertises an address without TLS, so records travel unencrypted; start it with --advertise wss://HOST",
      );
    }
    return url;
  }
}
