// The authenticated identity of a connection's peer.

import { MillraceError } from "@millrace/protocol";
import type { Credentials } from "../handlers/base/handler.js";
import type { AcceptingProof } from "../security/cluster-secret.js";
import type { Login, User } from "../security/login.js";
import type { ConnectionState } from "./admission.js";

export interface PeerOptions {
  readonly origin: string | undefined;
  readonly listenerName?: string | undefined;
  readonly mustAuthenticate: boolean;
  /** The user that the client certificate names, unless the client logs in as another. */
  readonly certified?: User | undefined;
  /** Why its certificate keeps it out: the response to whatever it asks. */
  readonly refusal?: MillraceError | undefined;
  /** Returns why no further client may come. */
  readonly seatProblem: () => string | undefined;
  /**
   * @throws MillraceError `THROTTLING_QUOTA_EXCEEDED` when this user has as many connections as
   *   allowed
   */
  readonly assertMayConnect: (user: string) => void;
  /** Called once it has proved who it is. */
  readonly onKnown: () => void;
}

export class Peer implements Credentials {
  readonly origin: string | undefined;
  proof: AcceptingProof | undefined;
  login: Login | undefined;
  standing: ConnectionState["standing"];
  /** Undefined: it has not logged in. */
  user: User | undefined;
  readonly #options: PeerOptions;

  constructor(options: PeerOptions) {
    this.#options = options;
    this.origin = options.origin;
    this.user = options.certified;
    this.standing = options.mustAuthenticate ? "unauthenticated" : "client";
  }

  get listenerName(): string | undefined {
    return this.#options.listenerName;
  }

  get refusal(): MillraceError | undefined {
    return this.#options.refusal;
  }

  get mustAuthenticate(): boolean {
    return this.standing === "unauthenticated";
  }

  becomeNode(): void {
    this.standing = "node";
    this.#options.onKnown();
  }

  becomeUser(user: User): void {
    const { certified } = this.#options;
    const former = this.user === certified ? undefined : this.user;
    if (former !== undefined && former.name !== user.name) {
      throw new MillraceError(
        "SASL_AUTHENTICATION_FAILED",
        `this connection is ${former.name}'s: another user needs another one`,
      );
    }
    const problem = this.mustAuthenticate ? this.#options.seatProblem() : undefined;
    if (problem !== undefined) {
      throw new MillraceError("BROKER_OVERLOADED", problem);
    }
    if (this.user?.name !== user.name) {
      this.#options.assertMayConnect(user.name);
    }
    this.user = user;
    // The next login renews this one.
    this.login = undefined;
    this.standing = "client";
    if (former === undefined) {
      this.#options.onKnown();
    }
  }
}
