// How nodes prove to each other that they hold the cluster's secret, without sending it: each makes
// an HMAC over both sides' nonces. The side that dialed proves first, so that an unauthenticated client that dials
// learns nothing to guess the secret by.
//
//   dialing -- its nonce ------------------------> accepting <------------------------ its nonce --
//           -- HMAC("dialing", both nonces) ----->            checks it
//   checks  <-- HMAC("accepting", both nonces) ---
//
// Over TLS the HMACs are also over what only the two ends of one TLS connection know. A node
// therefore needs no trusted certificate: a man in the middle has two TLS connections, and a proof
// for one is invalid on the other.
//
// During a rotation a node has several secrets. It dials with the first, and accepts each.

import { isSame } from "@millrace/client-core";
import { MillraceError } from "@millrace/protocol";
import type { ConnectionSecurity, Random, ServerCompute } from "@millrace/runtime";

/** Names in `hello` and `authenticate`: without and with what the ends of a TLS connection know. */
export const CLUSTER_SECRET_MECHANISM = "cluster-secret";
export const BOUND_SECRET_MECHANISM = "cluster-secret-tls";
const NONCE_BYTES = 32;
/** A short secret could be brute-forced by a host that a node dials by mistake. */
const SECRET_LENGTH_MIN = 16;

type Side = "dialing" | "accepting";
type MacOf = (side: Side, dialing: Uint8Array, accepting: Uint8Array) => Uint8Array;
type Secured = { readonly security?: ConnectionSecurity | undefined };

/**
 * Returns the mechanism that a node offers on an accepted connection: never the weaker one where
 * the stronger one is possible.
 */
export const mechanismFor = ({ security }: Secured): string =>
  security?.channelBinding === undefined ? CLUSTER_SECRET_MECHANISM : BOUND_SECRET_MECHANISM;

/**
 * Selects the mechanism for a connection that this node dialed. A proxy may terminate TLS in front
 * of the other node, which then cannot know this connection's channel binding; only a trusted
 * certificate identifies that peer.
 * @throws MillraceError `SASL_AUTHENTICATION_FAILED` when it may be one
 */
export function mechanismAmong(offered: readonly string[], { security }: Secured): string {
  if (security?.channelBinding !== undefined && offered.includes(BOUND_SECRET_MECHANISM)) {
    return BOUND_SECRET_MECHANISM;
  }
  if (security !== undefined && !security.isTrusted) {
    throw failed(
      "something that ends TLS stands before the node, and its certificate is not trusted here",
    );
  }
  return CLUSTER_SECRET_MECHANISM;
}

const noBinding: Uint8Array = new Uint8Array(0);

const textBytes = (text: string): Uint8Array =>
  Uint8Array.from(text, (character) => character.charCodeAt(0));

/** @throws MillraceError `INVALID_CONFIG_VALUE`, which quotes no secret */
function secretsIn(text: string): string[] {
  const lines = text.split(/\s*[\r\n]\s*/);
  const unfit = lines.findIndex(
    (it) => !/^[\x21-\x7e]+$/.test(it) || it.length < SECRET_LENGTH_MIN,
  );
  if (unfit === -1) {
    return lines;
  }
  const rule = `the cluster's secret must have at least ${SECRET_LENGTH_MIN} ASCII characters and no spaces`;
  const place = `. Each line is a secret, and number ${unfit + 1} of ${lines.length} breaks that rule`;
  throw new MillraceError(
    "INVALID_CONFIG_VALUE",
    `${rule}${lines.length > 1 ? place : ""}; \`openssl rand -base64 32\` makes a good one`,
  );
}

export class ClusterSecret {
  readonly #keys: readonly [Uint8Array, ...Uint8Array[]];
  readonly #runtime: { readonly compute: ServerCompute; readonly random: Random };
  /** This node's own dials in progress. */
  readonly #dials = new Set<DialingProof>();

  /**
   * @param secret one secret, or during a rotation one in each line
   * @throws MillraceError `INVALID_CONFIG_VALUE` for a secret that is too short or not of ASCII
   *   characters
   */
  constructor(
    secret: string,
    runtime: { readonly compute: ServerCompute; readonly random: Random },
  ) {
    const [own = "", ...others] = secretsIn(secret);
    this.#keys = [textBytes(own), ...others.map(textBytes)];
    this.#runtime = runtime;
  }

  /**
   * For a connection that this node dialed. `binding`: as `BOUND_SECRET_MECHANISM` needs it. To be
   * ended.
   */
  dial(binding = noBinding): DialingProof {
    const proof: DialingProof = new DialingProof(this.#nonce(), {
      macOf: (...parts) => this.#macWith(this.#keys[0], binding)(...parts),
      onEnd: () => this.#dials.delete(proof),
    });
    this.#dials.add(proof);
    return proof;
  }

  /**
   * For a connection that this node accepted, whose other side sent `nonce`.
   * @throws MillraceError `SASL_AUTHENTICATION_FAILED` when the nonce is malformed or this node's
   *   own: the node has dialed itself, or the peer reflects its messages
   */
  accept(nonce: Uint8Array, { security }: Secured = {}): AcceptingProof {
    if (nonce.length !== NONCE_BYTES) {
      throw failed(`a nonce has ${NONCE_BYTES} bytes, not ${nonce.length}`);
    }
    for (const dial of this.#dials) {
      if (isSame(dial.nonce, nonce)) {
        dial.hasReachedItself = true;
        throw failed("this nonce is the node's own");
      }
    }
    const own = this.#nonce();
    // The memory of a request is used again once it was answered.
    const other = new Uint8Array(nonce);
    const binding = security?.channelBinding ?? noBinding;
    return {
      nonce: own,
      answer: (mac) => {
        const macOf = this.#keys
          .map((key) => this.#macWith(key, binding))
          .find((each) => isSame(mac, each("dialing", other, own)));
        if (macOf === undefined) {
          throw failed("the other side has another secret");
        }
        return macOf("accepting", other, own);
      },
    };
  }

  /** @internal Returns 32 bytes for each secret, which all nodes share, and which are no proof of it. */
  deriveKeys(purpose: string): Uint8Array[] {
    const message = textBytes(`millrace-key ${purpose}`);
    return this.#keys.map((key) => this.#runtime.compute.hmacSha256(key, message));
  }

  #nonce(): Uint8Array {
    return this.#runtime.random.fill(new Uint8Array(NONCE_BYTES));
  }

  #macWith(key: Uint8Array, binding: Uint8Array): MacOf {
    return (side, dialing, accepting) => {
      const text = textBytes(`millrace ${side} `);
      const message = Uint8Array.of(...text, ...dialing, ...accepting, ...binding);
      return this.#runtime.compute.hmacSha256(key, message);
    };
  }
}

export interface AcceptingProof {
  readonly nonce: Uint8Array;
  /**
   * Checks the other side's proof, and returns this side's. May be asked once.
   * @throws MillraceError `SASL_AUTHENTICATION_FAILED`
   */
  answer(mac: Uint8Array): Uint8Array;
}

export class DialingProof {
  readonly nonce: Uint8Array;
  /** The address that was dialed is this node's own. */
  hasReachedItself = false;
  readonly #macOf: MacOf;
  readonly #onEnd: () => void;

  constructor(nonce: Uint8Array, { macOf, onEnd }: { macOf: MacOf; onEnd: () => void }) {
    this.nonce = nonce;
    this.#macOf = macOf;
    this.#onEnd = onEnd;
  }

  /**
   * Both steps, over `send`.
   * @throws MillraceError `SASL_AUTHENTICATION_FAILED` when one side has another secret, and what
   *   `send` throws
   */
  async run(send: (authBytes: Uint8Array) => Promise<Uint8Array>): Promise<void> {
    const accepting = await send(this.nonce);
    if (accepting.length !== NONCE_BYTES) {
      throw failed(`a nonce has ${NONCE_BYTES} bytes, not ${accepting.length}`);
    }
    const mac = await send(this.#macOf("dialing", this.nonce, accepting));
    if (!isSame(mac, this.#macOf("accepting", this.nonce, accepting))) {
      throw failed("the responding node does not have the cluster's secret");
    }
  }

  end(): void {
    this.#onEnd();
  }
}

function failed(message: string): MillraceError {
  return new MillraceError("SASL_AUTHENTICATION_FAILED", message);
}
