// The features' services that a release showed in the `guards` of `BrokerListener.serve`. Their types
// are loose, because the core imports no feature.

// biome-ignore lint/suspicious/noExplicitAny: programs of that release must still compile
type Members<Name extends string> = Readonly<Record<Name, any>>;

export interface DeprecatedGuards {
  /** @deprecated Use the queues of the SDK. */
  readonly queues: Members<
    "attach" | "close" | "counts" | "find" | "findHolder" | "holder" | "leave"
  >;
  /** @deprecated Use the delayed records of the SDK. */
  readonly schedulers: Members<"all" | "close" | "counts" | "of" | "prepare" | "topicId">;
  /** @deprecated Send the requests of mirrors and of the schema registry through a client. */
  readonly endpoints: Members<"get">;
}
