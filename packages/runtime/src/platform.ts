// Clients are `AsyncDisposable`: this brings its type to users whose `lib` lacks it.
/// <reference lib="esnext.disposable" preserve="true" />

// The few platform types that pure packages need, declared structurally, so that they compile
// without the DOM's and without Node's types. Node's and the browser's own types are assignable to
// these.

/** The used part of an `AbortSignal`; the platform's own fits. */
export interface AbortSignalLike {
  readonly aborted: boolean;
  readonly reason: unknown;
  addEventListener(type: "abort", listener: () => void, options?: { once?: boolean }): void;
  removeEventListener(type: "abort", listener: () => void): void;
}

export interface TextEncoderLike {
  encode(input?: string): Uint8Array;
  encodeInto(source: string, destination: Uint8Array): { read: number; written: number };
}

export interface TextDecoderLike {
  decode(input?: Uint8Array): string;
}

/** The used part of an `AbortController`. */
export interface AbortControllerLike {
  readonly signal: AbortSignalLike;
  abort(reason?: unknown): void;
}

interface TextCodecs {
  TextEncoder: new () => TextEncoderLike;
  TextDecoder: new (
    label?: string,
    options?: { fatal?: boolean; ignoreBOM?: boolean },
  ) => TextDecoderLike;
}

/** A value that follows a chain of awaits. */
export interface ContextVariable<Value> {
  run<T, Args extends unknown[]>(value: Value, work: (...args: Args) => T, ...args: Args): T;
  getStore(): Value | undefined;
}

interface BuiltinModules {
  util: TextCodecs;
  async_hooks: { AsyncLocalStorage: new <Value>() => ContextVariable<Value> };
}

interface PlatformGlobals extends Partial<TextCodecs> {
  AbortController: new () => AbortControllerLike;
  navigator?: { readonly platform?: string };
  process?: {
    readonly platform?: string;
    getBuiltinModule?<Name extends keyof BuiltinModules>(name: Name): BuiltinModules[Name];
  };
}

const platform = globalThis as unknown as PlatformGlobals;

/** Whether this process or page runs on Windows. Browsers say "Win32" on 64-bit systems too. */
export const isWindows: boolean =
  (platform.process?.platform ?? platform.navigator?.platform)?.toLowerCase() === "win32";

/** The platform's own, whose signal `fetch` and others take. */
export const createAbortController = (): AbortControllerLike => new platform.AbortController();

/** Returns an `AsyncLocalStorage`. Browsers have none, so the variable never has a value there. */
export function createContextVariable<Value>(): ContextVariable<Value> {
  const hooks = platform.process?.getBuiltinModule?.("async_hooks");
  return hooks
    ? new hooks.AsyncLocalStorage<Value>()
    : { run: (_, work, ...args) => work(...args), getStore: () => undefined };
}

/** Jest's environment jsdom hides these globals, but runs in Node, which has them. */
function textCodec<Name extends keyof TextCodecs>(name: Name): TextCodecs[Name] {
  const globals: Partial<TextCodecs> = platform;
  const codec = globals[name] ?? platform.process?.getBuiltinModule?.("util")[name];
  if (codec === undefined) {
    throw new Error(`Millrace needs the global ${name}: load a polyfill for it first`);
  }
  return codec;
}

/** A UTF-8 encoder; the platform's own. */
export function createTextEncoder(): TextEncoderLike {
  const encoder = new (textCodec("TextEncoder"))();
  if (encoder.encode("") instanceof Uint8Array) {
    return encoder;
  }
  // A test environment has its own `Uint8Array`, which the encoder does not know.
  return {
    encode: (input) => new Uint8Array(encoder.encode(input)),
    encodeInto: (source, destination) => encoder.encodeInto(source, destination),
  };
}

/** A UTF-8 decoder; with `fatal` it throws on malformed input instead of writing U+FFFD. */
export const createTextDecoder = (
  options: { fatal: boolean } = { fatal: false },
): TextDecoderLike =>
  new (textCodec("TextDecoder"))("utf-8", { fatal: options.fatal, ignoreBOM: true });
