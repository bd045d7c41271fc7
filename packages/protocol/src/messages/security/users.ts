// Users of the cluster. Passwords never travel: a client makes of a password what SCRAM-SHA-256 checks it by (RFC 5802).

import {
  array,
  bytes,
  type Infer,
  integer,
  map,
  nullable,
  oneOf,
  type Schema,
  sparse,
  text,
} from "../../schema.js";
import { errorMessage, errorNumber } from "../fields.js";

const KEY_BYTES = 32;
const SHA_512_BYTES = 64;
/** In one request: each changes what all nodes keep of all users. */
const USERS_MAX = 100;
const name = text(249);

/** The verifier of a password or a token. It gives neither away. */
export const verifier = map({
  salt: bytes(64),
  /** The iteration count of PBKDF2. */
  iterations: integer(4096, 1_000_000),
  storedKey: bytes(KEY_BYTES),
  serverKey: bytes(KEY_BYTES),
});

/** As `verifier`, for SCRAM-SHA-512. */
export const sha512Verifier = map({
  salt: bytes(64),
  iterations: integer(4096, 1_000_000),
  storedKey: bytes(SHA_512_BYTES),
  serverKey: bytes(SHA_512_BYTES),
});

export const describeUsersRequest = map({});

export const describeUsersResponse = map({
  /** In alphabetical order. */
  users: array(map({ name })),
});

export const alterUsersRequest = map({
  users: array(
    map({
      name,
      change: oneOf("create", "setPassword", "delete"),
      /** null for "delete". */
      verifier: nullable(verifier),
      /** Without it the user cannot log in by SCRAM-SHA-512. */
      sha512: sparse<Infer<typeof sha512Verifier> | undefined>(sha512Verifier, undefined),
    }) as Schema<{
      readonly name: string;
      readonly change: "create" | "setPassword" | "delete";
      readonly verifier: Infer<typeof verifier> | null;
      readonly sha512?: Infer<typeof sha512Verifier> | undefined;
    }>,
    USERS_MAX,
  ),
});

export const alterUsersResponse = map({
  users: array(map({ name, errorCode: errorNumber, errorMessage })),
});
