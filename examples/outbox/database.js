// The shop's database. The variables PGHOST, PGPORT, PGUSER, PGPASSWORD and PGDATABASE say where it is.

import pg from "pg";

export const database = new pg.Client();
await database.connect();
await database.query(`
  SELECT pg_advisory_xact_lock(1); -- Two programs may start at once.
  CREATE TABLE IF NOT EXISTS orders (
    id   bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
    item text NOT NULL
  );
  CREATE TABLE IF NOT EXISTS outbox (
    position  bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
    record_id uuid NOT NULL DEFAULT gen_random_uuid(),
    topic     text NOT NULL,
    key       text,
    value     text NOT NULL
  );
`);
