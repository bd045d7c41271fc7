// The client on Node, Bun and Deno.

import { copyOptions } from "@millrace/client-core";
import {
  bootstrapFromEnvironment,
  createNodeRuntime,
  createStderrLogger,
} from "@millrace/runtime/node";
import { Client, type MillraceOptions, omitsBootstrap, type RuntimeFactory } from "./client.js";

/** The logger of all clients that are given none. */
const logger = createStderrLogger({ level: "info" });

type Bootstrap = MillraceOptions["bootstrap"] | undefined;

/**
 * A client of one cluster. It connects on first use and reconnects without limit. Without an
 * address, as in `new Millrace()` or `new Millrace({ clientId })`, it uses `MILLRACE_BOOTSTRAP`, or
 * else `ws://127.0.0.1:9092`. An address that is `undefined` is refused, so a variable that is not
 * set cannot lead to another broker.
 */
export class Millrace extends Client {
  /** @throws MillraceError `INVALID_ARGUMENT`, `INVALID_CONFIG_VALUE` */
  constructor(
    ...given:
      | []
      | [
          options:
            | Bootstrap
            | (Omit<MillraceOptions, "bootstrap"> & { readonly bootstrap?: Bootstrap }),
        ]
  ) {
    const [options] = given.length === 0 ? [{}] : given;
    const all = omitsBootstrap(options)
      ? { ...copyOptions(options), bootstrap: bootstrapFromEnvironment() }
      : options;
    const createRuntime: RuntimeFactory = ({ tls }) => createNodeRuntime({ tls, logger });
    super(all as MillraceOptions, createRuntime, given.slice(1));
  }
}
