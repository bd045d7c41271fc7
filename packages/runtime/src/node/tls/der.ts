// DER (X.690), as far as certificates need it: each element is a tag, a length and a content.

export function tagged(tag: number, ...contents: readonly Uint8Array[]): Buffer {
  const content = Buffer.concat(contents);
  const { length } = content;
  const size =
    length < 0x80 ? [length] : length < 0x100 ? [0x81, length] : [0x82, length >> 8, length & 255];
  return Buffer.concat([Buffer.from([tag, ...size]), content]);
}

export const sequence = (...items: readonly Uint8Array[]): Buffer => tagged(0x30, ...items);
export const integer = (bytes: Uint8Array): Buffer => tagged(0x02, bytes);
export const bitString = (bytes: Uint8Array): Buffer => tagged(0x03, Buffer.of(0), bytes);
export const bits = (byte: number, unused: number): Buffer => tagged(0x03, Buffer.of(unused, byte));
export const objectId = (...bytes: readonly number[]): Buffer => tagged(0x06, Buffer.from(bytes));
export const TRUE = tagged(0x01, Buffer.of(0xff));

/** Returns the elements in the content of an element, each with its tag and length. */
export function childrenOf(element: Buffer): Buffer[] {
  const children: Buffer[] = [];
  let at = contentAt(element, 0);
  while (at < element.length) {
    const end = endOf(element, at);
    children.push(element.subarray(at, end));
    at = end;
  }
  return children;
}

/** Returns the position of the content of the element at `at`. */
function contentAt(der: Buffer, at: number): number {
  const first = der.readUInt8(at + 1);
  return at + 2 + (first < 0x80 ? 0 : first & 0x7f);
}

function endOf(der: Buffer, at: number): number {
  const start = contentAt(der, at);
  const isShort = start === at + 2;
  return start + (isShort ? der.readUInt8(at + 1) : der.readUIntBE(at + 2, start - at - 2));
}
