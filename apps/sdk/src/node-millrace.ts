// The client on Node, Bun and Deno.

import {
  bootstrapFromEnvironment,
  createNodeRuntime,
  createStderrLogger,
} from "@millrace/runtime/node";
import { Client, type MillraceOptions } from "./client.js";

/** The logger of all clients that are given none. */
const logger = createStderrLogger({ level: "info" });

/**
 * A client of one cluster. It connects on first use and reconnects without limit. Without an
 * address, `new Millrace()` uses `MILLRACE_BOOTSTRAP`, or else `ws://127.0.0.1:9092`.
 */
export class Millrace extends Client {
  /** @throws MillraceError `INVALID_ARGUMENT`, `INVALID_CONFIG_VALUE` */
  constructor(...given: [] | [options: string | readonly string[] | MillraceOptions]) {
    // `undefined` is no address: a variable that is not set must not lead to another broker.
    super(given.length === 0 ? bootstrapFromEnvironment() : given[0], ({ tls }) =>
      createNodeRuntime({ tls, logger }),
    );
  }
}
