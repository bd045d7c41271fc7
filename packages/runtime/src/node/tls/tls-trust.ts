// A client's TLS options. Types only, and none of Node: programs without those import them, too.

/**
 * The certificates that a client trusts besides Node's certificate authorities, and its own
 * certificate.
 */
export interface TlsTrust {
  /** Certificates of authorities in PEM, instead of those that Node knows. */
  readonly ca?: string | readonly string[] | undefined;
  /**
   * The SHA-256 fingerprint, in hexadecimal, of the certificate that a broker shows, or of the
   * authority that signed it. Colons and case do not matter. Everything else is refused.
   */
  readonly fingerprint?: string | undefined;
  /**
   * The client's own certificate in PEM, with those that lead to its authority; brokers that ask
   * for one take it as a login.
   */
  readonly cert?: string | undefined;
  /** Its private key in PEM. */
  readonly key?: string | undefined;
}

export interface TlsDialOptions {
  readonly host: string;
  readonly port: number;
  readonly trust: TlsTrust;
  readonly takesAnyCertificate: boolean;
}
