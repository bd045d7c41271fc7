// The flags that a broker reports, so that health can name a difference between brokers.

import { flagScopes } from "./flag-scopes.js";
import { type ServerSettings, serverOptions } from "./server-options.js";

/** The paths of these files may differ, so only their presence is compared. */
const FILES: readonly (keyof ServerSettings)[] = ["tlsClientCa", "tlsClientCrl"];

type Flags = Readonly<Partial<Record<keyof ServerSettings, unknown>>>;

/** Returns the given flags with the scope `cluster`, such as `{ "--require-login": "true" }`. */
export function clusterFlags(settings: Flags): Record<string, string> {
  const flags: Record<string, string> = {};
  for (const option of serverOptions.filter(({ name }) => flagScopes[name] === "cluster")) {
    const given = [settings[option.name]]
      .flat()
      .filter((value) => value !== undefined && value !== false);
    const text = given.map(String).sort().join(",");
    if (text !== "" && text !== option.default) {
      flags[option.flag.replace(/ .*/, "")] = FILES.includes(option.name) ? "a file" : text;
    }
  }
  return flags;
}
