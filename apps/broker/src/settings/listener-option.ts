// Parses `--listener NAME:PORT=URL`.

import type { NamedListener } from "@millrace/broker";
import { MillraceError } from "@millrace/protocol";

const LISTENERS_MAX = 16;

/** Tells whether the text is `ws://HOST:PORT` or `wss://HOST:PORT`, perhaps with a path. */
export const isBrokerUrl = (text: string): boolean =>
  /^wss?:\/\/(\[[0-9a-f:.]+\]|[a-z0-9._-]+)(:\d{1,5})?(\/[^?#\s]*)?$/i.test(text);

function parse(texts: readonly string[]): NamedListener[] | string {
  const listeners: NamedListener[] = [];
  for (const text of texts.flatMap((list) => list.split(","))) {
    const [, name, digits, url = ""] = /^([\w-]{1,64}):(\d{1,5})=(.+?)\/?$/.exec(text.trim()) ?? [];
    const port = Number(digits);
    if (name === undefined || port < 1 || port > 65_535 || !isBrokerUrl(url)) {
      return `expected NAME:PORT=ws://HOST:PORT, such as outside:19092=ws://localhost:29092, got "${text}"`;
    }
    if (listeners.some((other) => other.name === name || other.port === port)) {
      return `expected a name and a port of its own for each listener, got "${text}" again`;
    }
    listeners.push({ name, port, url });
  }
  return listeners.length > LISTENERS_MAX
    ? `expected at most ${LISTENERS_MAX} listeners`
    : listeners;
}

/** Returns why the option's value is invalid, or undefined. */
export function listenersProblem(value: unknown): string | undefined {
  const parsed = parse(value as readonly string[]);
  return typeof parsed === "string" ? parsed : undefined;
}

/** @throws MillraceError `INVALID_CONFIG_VALUE` */
export function parseListeners(texts: readonly string[] = []): readonly NamedListener[] {
  const parsed = parse(texts);
  if (typeof parsed === "string") {
    throw new MillraceError("INVALID_CONFIG_VALUE", `listeners: ${parsed}`);
  }
  return parsed;
}
