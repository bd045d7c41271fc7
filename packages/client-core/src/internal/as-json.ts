// The type that a value has after its way through JSON.

type Plain = string | number | boolean | null;
type PlainJson = Plain | readonly PlainJson[] | { readonly [name: string]: PlainJson | undefined };

// biome-ignore lint/suspicious/noConfusingVoidType: `Promise.all` gives lists of this type.
type AsItem<T> = T extends undefined | void | ((...args: never) => unknown) ? null : AsJson<T>;

/**
 * A `T` as a reader of `json<T>()` gets it. A `Date` is its ISO text, any other object with `toJSON` is
 * what that returns, a `bigint` may be a number, and `undefined` in a list is null.
 */
export type AsJson<T> = unknown extends T
  ? T
  : T extends PlainJson | undefined
    ? T
    : T extends bigint
      ? bigint | number
      : T extends { toJSON(): infer Written }
        ? AsJson<Written>
        : T extends readonly (infer Item)[]
          ? Item[] extends T
            ? AsItem<Item>[]
            : { [Index in keyof T]: AsItem<T[Index]> }
          : T extends (...args: never) => unknown
            ? undefined
            : { [Name in keyof T]: AsJson<T[Name]> };
