// The stored login. It is a token that expires; the password is never stored.

import { stored } from "./stored.js";

export interface Session {
  readonly owner: string;
  readonly token: string;
  readonly tokenId: string;
}

/** A proxy may serve several clusters under one origin. */
export const SESSION_KEY = `session${location.pathname.replace(/index\.html$/, "")}`;

export function storedSession(): Session | undefined {
  try {
    return JSON.parse(stored(SESSION_KEY) ?? "") ?? undefined;
  } catch {
    return undefined;
  }
}
