// A server with a listener for "upgrade" gets every request that offers another protocol there,
// with its body unparsed. RFC 9110, section 7.8, lets a server ignore an offer, and Java's HTTP
// client offers HTTP/2 with each request. Node 20 lacks the option `shouldUpgradeCallback`.

import { IncomingMessage } from "node:http";

const isOffered = Symbol("isOffered");

/** A request that counts as an upgrade only if it asks for a WebSocket. */
export class WebSocketOnlyRequest extends IncomingMessage {
  /** Without an initializer, because the base class's constructor sets it. */
  declare [isOffered]: boolean | null;

  /** Node's server reads this after the headers, to choose between "upgrade" and "request". */
  get upgrade(): boolean {
    return (
      this[isOffered] === true &&
      (this.method === "CONNECT" || /(^|,)\s*websocket\s*(,|$)/i.test(this.headers.upgrade ?? ""))
    );
  }

  set upgrade(value: boolean | null) {
    this[isOffered] = value;
  }
}
