// The type that a value has after its way through JSON.

type Plain = string | number | boolean | null | undefined;
type PlainJson = Plain | readonly PlainJson[] | { readonly [name: string]: PlainJson };

/**
 * A `T` as a reader of `json<T>()` gets it. A `Date` is its ISO text, any other object with `toJSON` is
 * what that returns, and a `bigint` may be a number.
 */
export type AsJson<T> = unknown extends T
  ? T
  : T extends PlainJson
    ? T
    : T extends bigint
      ? bigint | number
      : T extends { toJSON(): infer Written }
        ? AsJson<Written>
        : T extends readonly (infer Item)[]
          ? Item[] extends T
            ? AsJson<Item>[]
            : { [Index in keyof T]: AsJson<T[Index]> }
          : T extends (...args: never) => unknown
            ? undefined
            : { [Name in keyof T]: AsJson<T[Name]> };
