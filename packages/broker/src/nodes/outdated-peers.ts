import {
  isOutdatedPeer,
  MillraceError,
  OLDEST_PEER_RELEASE,
  type RequestOf,
} from "@millrace/protocol";

/** @throws MillraceError `UNSUPPORTED_VERSION` for the `hello` of a release that would misread this one */
export function refuseOutdatedPeer(hello: RequestOf<"hello">): void {
  if (isOutdatedPeer(hello)) {
    throw new MillraceError(
      "UNSUPPORTED_VERSION",
      `this broker serves Millrace ${OLDEST_PEER_RELEASE} and later, not ${hello.softwareVersion}: upgrade the SDK, command line, mirror or broker that connects to it`,
    );
  }
}
