// The page's only way to the broker: the browser SDK, over one client for the whole page. Here is
// the part that each view needs; records.ts has the rest. Both take it from the packages that the
// SDK consists of.

import { ClusterClient } from "@millrace/client-core";
import { type BrowserRuntimeOptions, createBrowserRuntime } from "@millrace/runtime/browser";
import { signal } from "@preact/signals";
import { Admin, isMillraceError } from "millrace";
import { brokerUrlOf, reachableUrl } from "./addresses.js";
import { storedSession } from "./session.js";

/** Where the broker is: this page's own address. */
export const brokerUrl = brokerUrlOf(location);

class ProxyAwareSocket extends WebSocket {
  constructor(url: string, protocols?: string | string[]) {
    super(reachableUrl(url, location), protocols);
  }
}

/** The page shows by itself when the broker is away. */
const silent = {
  trace() {},
  debug() {},
  info() {},
  warn() {},
  error() {},
  fatal() {},
  child: () => silent,
};

export type Auth =
  { readonly username: string; readonly password: string } | { readonly token: string };

const runtime = createBrowserRuntime({
  logger: silent,
  webSocket: ProxyAwareSocket as NonNullable<BrowserRuntimeOptions["webSocket"]>,
});
/** The brokers that the page's content policy allows. A new login needs them while its own is down. */
export const knownUrls = new Set([brokerUrl]);

/** The nodes that have joined since the page was loaded, and that its content policy blocks. */
export const blockedNodes = signal<readonly number[]>([]);

export const connect = (auth?: Auth): ClusterClient =>
  new ClusterClient({ runtime, bootstrap: [...knownUrls], clientId: "dashboard", auth });
export const adminOf = (client: ClusterClient): Admin => new Admin({ client, timeoutMs: 10_000 });

/** Undefined without a login. */
export const userName = signal<string | undefined>(undefined);

function resume(): ClusterClient {
  const session = storedSession();
  try {
    const client = connect(session && { token: session.token });
    userName.value = session?.owner;
    return client;
  } catch {
    // The stored token is malformed.
    return connect();
  }
}

/** Another one after a login. */
let present = resume();
let presentAdmin = adminOf(present);

/** The figures of a leader that does not respond for this long are left out. */
export const LEADER_TIMEOUT_MS = 2_000;

export const cluster = (): ClusterClient => present;

/** Stands for the present one, so that everybody may keep it. */
export const admin = new Proxy({} as Admin, {
  get(_, name): unknown {
    const value: unknown = Reflect.get(presentAdmin, name, presentAdmin);
    return typeof value === "function" ? value.bind(presentAdmin) : value;
  },
});

/** The broker wants to know who is there. */
export const isLoginNeeded = signal(false);

/** Replaces the page's client. */
export async function switchTo(next: ClusterClient): Promise<void> {
  const former = present;
  present = next;
  presentAdmin = adminOf(next);
  await former.close();
}

/** Returns an error's message for display. */
export function reason(error: unknown): string {
  if (isMillraceError(error)) {
    // The largest safe integer stands for no limit.
    return (error.reason || error.code).replace(
      /(from )?(-?\d+) to 9007199254740991/,
      (_, from, least) => `${from ? "of " : ""}at least ${least}`,
    );
  }
  return error instanceof Error ? error.message : String(error);
}
