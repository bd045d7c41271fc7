// A client's TLS options. Types only, and none of Node: programs without those import them, too.

import type { TlsTrust } from "../../network.js";

export type { TlsTrust };

/** A function is called for each new connection. */
export type TlsSource = TlsTrust | (() => TlsTrust | Promise<TlsTrust>);

export interface TlsDialOptions {
  readonly host: string;
  readonly port: number;
  readonly trust: TlsTrust;
  readonly takesAnyCertificate: boolean;
}
