// The length of a WebSocket frame's payload, from its header (RFC 6455, section 5.2). Byte by byte:
// a DataView for each frame costs more than all else that is read of it.

export function payloadLength(header: Uint8Array): number {
  const length = (header[1] ?? 0) & 127;
  if (length < 126) {
    return length;
  }
  let payloadBytes = 0;
  for (let at = 2; at < (length === 126 ? 4 : 10); at++) {
    payloadBytes = payloadBytes * 256 + (header[at] ?? 0);
  }
  return payloadBytes;
}
