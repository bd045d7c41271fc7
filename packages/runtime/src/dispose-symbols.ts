/**
 * Defines `Symbol.dispose` and `Symbol.asyncDispose` where they are missing, as in Safari. It must
 * run before any class with such a method is defined. Other polyfills use the same registry symbols.
 */
export function defineDisposeSymbols(): void {
  for (const name of ["dispose", "asyncDispose"] as const) {
    if (Symbol[name] === undefined) {
      Object.defineProperty(Symbol, name, { value: Symbol.for(`Symbol.${name}`) });
    }
  }
}
