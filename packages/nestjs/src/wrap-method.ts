type Method = (this: never, ...args: never[]) => unknown;

export interface Class {
  readonly name: string;
  readonly prototype: object;
}

/**
 * Runs `wrapper` in place of a method of NestJS, where NestJS offers no hook.
 * @throws Error if this release of NestJS lacks the method
 */
export function wrapMethod<Self, Result>(
  type: Class,
  name: string,
  wrapper: (self: Self, original: () => Result, args: readonly unknown[]) => Result,
): void {
  const method: Method | undefined = Reflect.get(type.prototype, name);
  if (typeof method !== "function") {
    throw new Error(`Millrace needs NestJS 11 or 12, but this release has no ${type.name}.${name}`);
  }
  Reflect.set(type.prototype, name, function (this: Self, ...args: unknown[]): Result {
    return wrapper(this, () => Reflect.apply(method, this, args), args);
  });
}
