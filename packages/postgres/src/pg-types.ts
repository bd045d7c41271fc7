// The parts of `pg` that this package uses. It imports nothing of `pg`, so it needs no `@types/pg`.

/** The result of a statement. */
export interface PgResult {
  readonly command: string;
  readonly rowCount: number | null;
  // biome-ignore lint/suspicious/noExplicitAny: `pg` has this type for rows.
  readonly rows: any[];
}

/** A connection of a pool. With `@types/pg`, a handler gets the whole type `PoolClient`. */
export interface PgClient {
  query(text: string, values?: unknown[]): Promise<PgResult>;
  end(): Promise<void>;
  release(destroy?: boolean): void;
  on(event: "error", listener: () => void): unknown;
  off(event: "error", listener: () => void): unknown;
}

/** A `Pool` of `pg`. */
export interface PgPool<Tx extends PgClient = PgClient> extends Pick<PgClient, "query"> {
  readonly totalCount: number;
  readonly idleCount?: number;
  readonly waitingCount?: number;
  readonly ending?: boolean;
  readonly options?: {
    readonly max?: number | undefined;
    connectionTimeoutMillis?: number | undefined;
  };
  connect(): Promise<Tx>;
  /** The compiler infers `Tx` only if both overloads are here. */
  connect(callback: never): void;
}
