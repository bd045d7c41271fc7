const encoder = new TextEncoder();

/** Returns an encoder whose next call overwrites its last result, as that of a frugal program does. */
export function reusingEncoder(sizeBytes = 4_096): (text: string) => Uint8Array {
  const buffer = new Uint8Array(sizeBytes);
  return (text) => buffer.subarray(0, encoder.encodeInto(text, buffer).written);
}
