// The facts that TLS establishes about a connection.

/**
 * A client's certificate: signed by an authority that the listener knows, for clients, and valid
 * today.
 */
export interface ClientCertificate {
  /** By kind: `cn`, `ou` and `o` of the subject, the others among its alternative names. */
  readonly names: Readonly<Record<"cn" | "ou" | "o" | "email" | "dns" | "uri", readonly string[]>>;
  /** Milliseconds since 1970. */
  readonly expiresAtMs: number;
}

/** The TLS properties of a connection. */
export interface ConnectionSecurity {
  /**
   * The TLS channel binding (RFC 9266): 32 bytes that only the two ends of this connection know. A
   * proof over them rules out a man in the middle. Undefined below TLS 1.3, and on Deno.
   */
  readonly channelBinding: Uint8Array | undefined;
  /**
   * The other side's certificate is valid for the name that was dialed. Always false at the
   * accepting end.
   */
  readonly isTrusted: boolean;
  /** At the accepting end, if the client has shown one. */
  readonly clientCertificate?: ClientCertificate | undefined;
  /** At the accepting end: why the certificate that the client has shown proves nothing. */
  readonly clientCertificateProblem?: string | undefined;
}
