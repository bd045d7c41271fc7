// Both ends of a socket as "host:port".

import type { Socket } from "node:net";

/** "unknown" once the socket is closed. */
export function addressOf({ remoteAddress, remotePort }: Socket): string {
  return remoteAddress === undefined ? "unknown" : authority(remoteAddress, remotePort);
}

/** The address that the peer used. */
export function localAddressOf({ localAddress, localPort }: Socket): string {
  return authority(localAddress ?? "127.0.0.1", localPort);
}

/** An IPv4 address is written as one, also on a socket that speaks both. */
function authority(address: string, port: number | undefined): string {
  const plain = address.replace(/^::ffff:(?=\d+\.)/, "");
  return plain.includes(":") ? `[${plain}]:${port}` : `${plain}:${port}`;
}
