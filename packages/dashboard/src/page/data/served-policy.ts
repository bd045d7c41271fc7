// Asks the broker that served the page what a reload would get.

const TIMEOUT_MS = 4_000;

/** Resolves to the words of the content policy; undefined if a reload would fail. */
export async function servedPolicy(): Promise<readonly string[] | undefined> {
  const options = { cache: "no-store", signal: AbortSignal.timeout(TIMEOUT_MS) } as const;
  const response = await fetch("./index.html", options).catch(() => undefined);
  return response?.ok
    ? (response.headers.get("content-security-policy") ?? "").split(/[ ;]/)
    : undefined;
}
