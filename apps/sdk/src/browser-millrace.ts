// The client in browsers and workers.

import { MillraceError } from "@millrace/protocol";
import { createBrowserRuntime } from "@millrace/runtime/browser";
import { Client, type MillraceOptions, type RuntimeFactory } from "./client.js";

const createRuntime: RuntimeFactory = ({ tls }) => {
  if (tls !== undefined) {
    throw new MillraceError(
      "INVALID_CONFIG_VALUE",
      "tls: a browser trusts what its user or its operating system trusts; nothing else can be named here",
    );
  }
  return createBrowserRuntime();
};

/**
 * A client of one cluster. Connects when it is first used and reconnects for as long as it lives.
 * `new Millrace("ws://127.0.0.1:9092")`
 */
export class Millrace extends Client {
  /** @throws MillraceError `INVALID_ARGUMENT`, `INVALID_CONFIG_VALUE` */
  constructor(...given: [options: string | readonly string[] | MillraceOptions]) {
    super(given[0], createRuntime, given.slice(1));
  }
}
