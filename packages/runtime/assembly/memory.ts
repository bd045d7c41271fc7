// AssemblyScript: the WebAssembly instructions behind `src/codecs/kernels/memory.ts`, which
// documents these functions.

export function load8(at: i32): i32 {
  return load<u8>(at);
}

export function load16(at: i32): i32 {
  return load<u16>(at);
}

export function load32(at: i32): i32 {
  return load<i32>(at);
}

export function store8(at: i32, value: i32): void {
  store<u8>(at, value);
}

export function store16(at: i32, value: i32): void {
  store<u16>(at, value);
}

export function store32(at: i32, value: i32): void {
  store<i32>(at, value);
}

export function copy16(to: i32, from: i32): void {
  v128.store(to, v128.load(from));
}

export function xor16(to: i32, a: i32, b: i32, c: i32, d: i32, e: i32): void {
  const first = v128.xor(v128.load(to), v128.load(a));
  const second = v128.xor(v128.load(b), v128.load(c));
  const third = v128.xor(v128.load(d), v128.load(e));
  v128.store(to, v128.xor(v128.xor(first, second), third));
}

export function copy(to: i32, from: i32, length: i32): void {
  memory.copy(to, from, length);
}

export function clear(at: i32, length: i32): void {
  memory.fill(at, 0, length);
}

export function equalBytes(left: i32, right: i32): i32 {
  return ctz(~i8x16.bitmask(i8x16.eq(v128.load(left), v128.load(right))));
}

export function multiply(left: i32, right: i32): i32 {
  return left * right;
}
