// The doctor's steps below the protocol: the URL, the name, the port and TLS.

import { lookup } from "node:dns/promises";
import { createConnection, isIP, type Socket } from "node:net";
import type { TLSSocket } from "node:tls";
import { parseBootstrap } from "@millrace/client-core";
import { isMillraceError } from "@millrace/protocol";
import { connectTls, type TlsTrust } from "@millrace/runtime/node";
import { systemErrorCode } from "../../cli-error.js";
import { Unhealthy } from "./check.js";

export interface Address {
  readonly url: string;
  readonly host: string;
  readonly port: number;
  readonly isSecure: boolean;
  readonly trust: TlsTrust;
}

const DEFAULT_PORTS: Readonly<Record<string, number>> = { "ws:": 80, "wss:": 443 };

/** @throws Unhealthy */
export function parseAddresses(bootstrap: string, trust: TlsTrust = {}): readonly Address[] {
  let urls: readonly string[];
  try {
    urls = parseBootstrap(bootstrap);
  } catch (error) {
    if (!isMillraceError(error)) {
      throw error;
    }
    throw new Unhealthy(error.reason, "Write it as ws://HOST:PORT.", { cause: error });
  }
  return urls.map((url) => {
    const { hostname, port, protocol } = new URL(url);
    return {
      url,
      host: hostname.replace(/^\[(.*)\]$/, "$1"),
      port: port === "" ? (DEFAULT_PORTS[protocol] ?? 0) : Number(port),
      isSecure: protocol === "wss:",
      trust,
    };
  });
}

/** @returns IP addresses, in the order they are tried. @throws Unhealthy */
export async function resolveHost(address: Address): Promise<readonly string[]> {
  const { host } = address;
  if (isIP(host) !== 0) {
    return [host];
  }
  try {
    const found = await lookup(host, { all: true });
    return found.map((entry) => entry.address);
  } catch (error) {
    const code = systemErrorCode(error) ?? "?";
    const isUnknown = code === "ENOTFOUND";
    throw new Unhealthy(
      isUnknown ? `there is no host ${host}` : `the name ${host} cannot be looked up now (${code})`,
      isUnknown
        ? "Check the spelling; inside a container or another network the name may be known only there."
        : "Check this machine's network and DNS settings.",
      { cause: error },
    );
  }
}

const refusals: Readonly<Record<string, readonly [problem: string, next: string]>> = {
  ECONNREFUSED: [
    "nothing listens there",
    "Start the broker (`millrace start`). If it runs on another machine or in a container: it listens on 127.0.0.1 unless started with --host 0.0.0.0.",
  ],
  EHOSTUNREACH: ["no way leads there", "Check the address, and this machine's network or VPN."],
  ENETUNREACH: ["no way leads there", "Check the address, and this machine's network or VPN."],
  EACCES: ["this machine forbids it", "Check the local firewall."],
  EPERM: ["this machine forbids it", "Check the local firewall."],
  ETIMEDOUT: [
    "no response",
    "Usually a firewall that drops packets, or a machine that is off: check both.",
  ],
};

/** @throws Unhealthy */
export function connectTcp(address: Address, timeoutMs: number): Promise<void> {
  const { host, port } = address;
  return new Promise((resolve, reject) => {
    const socket = createConnection({ host, port });
    const fail = (code: string, cause?: unknown): void => {
      socket.destroy();
      const [problem, next] = refusals[code] ?? [code, "Check the address and the network."];
      reject(new Unhealthy(`${host} port ${port}: ${problem}`, next, { cause }));
    };
    socket.setTimeout(timeoutMs, () => fail("ETIMEDOUT"));
    socket.once("connect", () => {
      socket.destroy();
      resolve();
    });
    socket.once("error", (error: NodeJS.ErrnoException) => {
      // Several addresses tried at once fail with a collection.
      const inner = error instanceof AggregateError ? (error.errors[0] as unknown) : error;
      fail(systemErrorCode(inner) ?? systemErrorCode(error) ?? "?", error);
    });
  });
}

export const openSocket = (address: Address): Socket =>
  address.isSecure
    ? openTls(address)
    : createConnection({ host: address.host, port: address.port });

const openTls = ({ host, port, trust }: Address): TLSSocket =>
  connectTls({ host, port, trust, takesAnyCertificate: false }) as TLSSocket;

/** @returns what was agreed on. @throws Unhealthy */
export function checkTls(address: Address, timeoutMs: number): Promise<string> {
  const place = `${address.host} port ${address.port}`;
  return new Promise((resolve, reject) => {
    const socket = openTls(address);
    socket.setTimeout(timeoutMs, () => socket.destroy(new Error("no response in time")));
    socket.once("secureConnect", () => {
      const agreed = `${socket.getProtocol() ?? "TLS"}, and the certificate is trusted`;
      socket.destroy();
      resolve(agreed);
    });
    socket.once("error", (error: NodeJS.ErrnoException) => {
      const code = String(error.code ?? "");
      const isPlain = code === "EPROTO" || /wrong.version.number/i.test(error.message);
      const isSilent = code === "ECONNRESET" || code === "";
      reject(
        isPlain || isSilent
          ? new Unhealthy(`${place} does not speak TLS`, "Use ws:// instead of wss://.", {
              cause: error,
            })
          : new Unhealthy(
              `the certificate of ${place} is not accepted: ${error.message}`,
              "--ca FILE names the certificate authority that signed it, --fingerprint the certificate itself; check the name and the dates in it too.",
              { cause: error },
            ),
      );
    });
  });
}
