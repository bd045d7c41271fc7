// Chooses the URL to dial for an address that a broker advertises. Behind a proxy that ends TLS, a
// broker sees no TLS, and advertises the client's own address with `ws://`.

import { MillraceError } from "@millrace/protocol";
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
  /** Empty for a client that was given no `wss://` address. */
  readonly #secure: Set<string>;

  /** @param given the client's bootstrap addresses, as `parseBootstrap` returns them */
  constructor(given: readonly string[]) {
    this.#given = given;
    this.#secure = new Set(given.filter((url) => split(url).isSecure));
  }

  /**
   * Returns the URL to dial. A host and port that the client reaches with TLS keep it, unless the
   * user has also named the plain address.
   * @throws MillraceError `INVALID_ARGUMENT`, also for an address without TLS if the client was given only `wss://`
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
    return this.#secured(address) ?? this.#plain(url);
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

  #plain(url: string): string {
    if (this.#given.every((given) => split(given).isSecure)) {
      throw new MillraceError(
        "INVALID_ARGUMENT",
        `${url} has no TLS, and this client was given only wss://. Start that broker with --advertise wss://HOST, or add ${url} to bootstrap to allow unencrypted connections`,
      );
    }
    return url;
  }
}
