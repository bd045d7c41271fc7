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

interface PlatformGlobals {
  AbortController: new () => AbortControllerLike;
  TextEncoder: new () => TextEncoderLike;
  TextDecoder: new (
    label?: string,
    options?: { fatal?: boolean; ignoreBOM?: boolean },
  ) => TextDecoderLike;
}

const platform = globalThis as unknown as PlatformGlobals;

/** The platform's own, whose signal `fetch` and others take. */
export const createAbortController = (): AbortControllerLike => new platform.AbortController();

/** A UTF-8 encoder; the platform's own. */
export const createTextEncoder = (): TextEncoderLike => new platform.TextEncoder();

/** A UTF-8 decoder; with `fatal` it throws on malformed input instead of writing U+FFFD. */
export const createTextDecoder = (
  options: { fatal: boolean } = { fatal: false },
): TextDecoderLike => new platform.TextDecoder("utf-8", { fatal: options.fatal, ignoreBOM: true });
