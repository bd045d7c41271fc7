// The host names for which plain HTTP requests are served. A page that rebinds its own name to
// 127.0.0.1 could read what a browser's GET returns, because such a request carries no `Origin`.
// Its `Host` header gives it away: it is the page's name. Pure.

import { isLoopbackHost } from "./origin.js";

export interface HostPolicy {
  /**
   * Where the listener listens. Only on loopback is there something to protect from other machines'
   * pages.
   */
  readonly listenHost: string;
  /** Names that the operator gave: advertised, or allowed as an origin. */
  readonly ownHosts: readonly string[];
}

const withoutPort = (authority: string): string => authority.replace(/:\d{1,5}$/, "").toLowerCase();
const isAddress = (host: string): boolean =>
  /^\d{1,3}(\.\d{1,3}){3}$/.test(host) || /^\[[0-9a-f:.]+\]$/.test(host);

/** Why a request with this `Host` header is refused, or undefined when it is answered. */
export function hostProblem(
  hostHeader: string | undefined,
  policy: HostPolicy,
): string | undefined {
  return hostHeader !== undefined && isLoopbackHost(policy.listenHost.toLowerCase())
    ? unknownHostProblem(hostHeader, policy)
    : undefined;
}

/** Names without a dot, and those under these suffixes, cannot be registered in the public DNS. */
const privateName = /^[^.]+$|\.(internal|local|localhost|svc|home\.arpa)$/;

/** Like `hostProblem`, for a listener on any address. It admits the names of private networks. */
export function publicHostProblem(
  hostHeader: string | undefined,
  policy: HostPolicy,
): string | undefined {
  return hostHeader === undefined || privateName.test(withoutPort(hostHeader))
    ? undefined
    : unknownHostProblem(hostHeader, policy);
}

function unknownHostProblem(hostHeader: string, policy: HostPolicy): string | undefined {
  const host = withoutPort(hostHeader);
  const isKnown =
    isLoopbackHost(host) ||
    isAddress(host) ||
    policy.ownHosts.some((own) => withoutPort(own) === host);
  return isKnown
    ? undefined
    : `this broker listens on ${policy.listenHost} and is not called ${host}; --allow-origin or --advertise can give it that name`;
}

/** The address of a connection, without its port. */
export const hostOf = (address: string): string =>
  address.replace(/:\d+$/, "").replace(/^::ffff:/, "");
