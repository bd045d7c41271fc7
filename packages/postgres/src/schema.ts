import { quoted } from "./database.js";

/**
 * The SQL that creates the tables `millrace_outbox` and `millrace_once`, unless they exist. Put it into a
 * migration, or pass it to `pool.query`. It locks no table that exists.
 */
export const schemaSql: string = `-- Two programs may start at once.
select pg_advisory_xact_lock(1835822188, 0);

create table if not exists millrace_outbox (
  position bigint generated always as identity primary key,
  id uuid not null,
  topic text not null,
  key bytea,
  value bytea,
  headers json not null,
  options json not null,
  created_at timestamptz not null default clock_timestamp(),
  sent_at timestamptz,
  error text,
  attempts integer not null default 0,
  retry_at timestamptz
);

create table if not exists millrace_once (
  name text not null,
  hash bytea not null,
  done_at timestamptz not null default now(),
  result bytea,
  primary key (name, hash)
);

-- "if not exists" alone would lock the table before it looks for the index.
do $$ begin
  if to_regclass(quote_ident(current_schema()) || '.millrace_outbox_unsent') is null then
    create index if not exists millrace_outbox_unsent on millrace_outbox (position) where sent_at is null;
  end if;
  if to_regclass(quote_ident(current_schema()) || '.millrace_outbox_failed') is null then
    create index if not exists millrace_outbox_failed on millrace_outbox (retry_at) where retry_at is not null;
  end if;
  if to_regclass(quote_ident(current_schema()) || '.millrace_outbox_sent') is null then
    create index if not exists millrace_outbox_sent on millrace_outbox (sent_at) where sent_at is not null;
  end if;
  if to_regclass(quote_ident(current_schema()) || '.millrace_once_done') is null then
    create index if not exists millrace_once_done on millrace_once (name, done_at);
  end if;
end $$;
`;

/** The arguments of the advisory lock that the relays of one table share. */
export const relayLockOf = (table: string): string =>
  `1835822188, ${quoted(table)}::regclass::oid::int`;
