// The interface of Standard Schema (standardschema.dev, version 1), as far as it is used: zod,
// valibot, arktype and others implement it. Types only, so that nothing has to be installed.

/** A validator; `Input` is what it takes, `Output` what it makes of that. */
export interface StandardSchema<Input = unknown, Output = Input> {
  readonly "~standard": {
    readonly version: 1;
    readonly vendor: string;
    readonly validate: (
      value: unknown,
    ) => StandardResult<Output> | PromiseLike<StandardResult<Output>>;
    /** Standard JSON Schema, which `register: true` needs. */
    readonly jsonSchema?:
      | { readonly input: (options: { readonly target: "draft-07" }) => unknown }
      | undefined;
    readonly types?: { readonly input: Input; readonly output: Output } | undefined;
  };
}

export type StandardResult<Output> =
  { readonly value: Output; readonly issues?: undefined } | { readonly issues: readonly Issue[] };

/** A validation error of a key or a value, with its path. */
export interface Issue {
  readonly message: string;
  readonly path?: readonly (PropertyKey | { readonly key: PropertyKey })[] | undefined;
}
