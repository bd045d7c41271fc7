// The addresses at which the page reaches brokers, also behind a reverse proxy.

type PageAddress = Pick<URL, "protocol" | "host" | "pathname">;

/** Returns the WebSocket address of the broker that served the page. */
export function brokerUrlOf({ host, pathname, protocol }: PageAddress): string {
  const path = pathname.replace(/\/(index\.html)?$/, "");
  return `${protocol === "https:" ? "wss" : "ws"}://${host}${path}`;
}

/**
 * Returns the address to dial for an advertised one. A broker without `--advertise` repeats the
 * `Host` header, which lacks the path and the TLS of a proxy; the page's own address has both.
 */
export function reachableUrl(advertised: string, page: PageAddress): string {
  const { host, pathname } = new URL(advertised);
  return host === page.host && pathname === "/" ? brokerUrlOf(page) : advertised;
}
