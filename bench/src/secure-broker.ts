// A broker that was started with --secure, and clients of it: over TLS, or without it from the same machine.

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { Millrace } from "millrace";
import { ScratchBroker } from "./scratch-broker.js";

const PASSWORD = "only for this measurement";

export interface SecureBroker {
  readonly process: ScratchBroker;
  readonly port: string;
  /** As its administrator, or as another user that it has. */
  connect(options?: { readonly username?: string; readonly isEncrypted?: boolean }): Millrace;
}

/** With the user "load", who may do nothing yet. The caller disposes of the process. */
export async function startSecureBroker(cli?: string): Promise<SecureBroker> {
  const process = await ScratchBroker.start({ cli, flags: ["--secure", "--host=127.0.0.1"] });
  const { dataDirectory, url } = process;
  const port = new URL(url).port;
  const ca = readFileSync(join(dataDirectory, "tls", "authority.pem"), "utf8");
  const adminPassword = readFileSync(join(dataDirectory, "admin.password"), "utf8").trim();
  const connect: SecureBroker["connect"] = ({ isEncrypted = true, username = "admin" } = {}) =>
    new Millrace({
      bootstrap: `${isEncrypted ? "wss" : "ws"}://127.0.0.1:${port}`,
      auth: { username, password: username === "admin" ? adminPassword : PASSWORD },
      ...(isEncrypted && { tls: { ca } }),
    });
  await using administrator = connect();
  await administrator.admin().users.create("load", PASSWORD);
  return { process, port, connect };
}
