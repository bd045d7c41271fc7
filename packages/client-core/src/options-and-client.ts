// Producers, consumers and admins stand on a client that others use too, or on one of their own.
// Their constructors read both cases here.

import { ClusterClient } from "./cluster-client.js";
import {
  type ClusterClientOptions,
  clusterClientHabits,
  clusterClientOptions,
} from "./cluster-client-options.js";
import { objectWith } from "./options/option-rules.js";
import {
  type AnyTable,
  type ConfigOf,
  copyOptions,
  type OptionHints,
  readOptions,
} from "./options/options.js";
import { warnerOf } from "./options/unknown-options.js";

export interface OptionsAndClient<Client, Table extends AnyTable> {
  readonly client: Client | ClusterClient;
  /** It was made here, to be closed with what stands on it. */
  readonly ownsClient: boolean;
  readonly config: ConfigOf<Table>;
}

/**
 * Reads `{ client, ... }`, or `{ runtime, bootstrap, ... }` with all that a `ClusterClient` takes.
 * @throws MillraceError `INVALID_CONFIG_VALUE`; `INVALID_ARGUMENT` for an address
 */
export function readOptionsAndClient<Client extends object, Table extends AnyTable>(
  options: { readonly client: Client } | ClusterClientOptions,
  table: Table,
  hints: OptionHints = {},
): OptionsAndClient<Client, Table> {
  const given: Readonly<Record<string, unknown>> = { ...copyOptions(options) };
  const isShared = given["client"] !== undefined;
  const others = isShared ? { client: sharedClient } : clusterClientOptions;
  const otherHints = isShared ? hintsBesideClient : clusterClientHabits;
  // The log is known only with the client.
  const warnings: string[] = [];
  const config = readOptions(
    given,
    { ...others, ...table },
    { ...otherHints, ...hints },
    (message) => warnings.push(message),
  );
  const client = isShared ? (given["client"] as Client) : ownClient(given);
  for (const warning of warnings) {
    warnerOf((client as Partial<ClusterClient>).runtime?.logger)(warning);
  }
  return { client, ownsClient: !isShared, config: config as ConfigOf<Table> };
}

const sharedClient = objectWith<ClusterClient>("a ClusterClient", "metadata", "request");

/** Hints for client options that are mistakenly passed to a producer, consumer or admin. */
const hintsBesideClient: OptionHints = Object.fromEntries(
  Object.keys({ ...clusterClientOptions, ...clusterClientHabits }).map((name) => [
    name,
    "that is for the client which makes this: new Millrace({ ... })",
  ]),
);

/** From those of `options` that a `ClusterClient` takes; it checks them itself. */
function ownClient(options: object): ClusterClient {
  const own = Object.entries(options).filter(([name]) => Object.hasOwn(clusterClientOptions, name));
  return new ClusterClient(Object.fromEntries(own) as unknown as ClusterClientOptions);
}
