// The registry's refusals, with the error codes of Confluent's REST API.

import { MillraceError } from "@millrace/protocol";

/** The first three digits of a code are its HTTP status. */
export const errorCodes = {
  badRequest: 400,
  forbidden: 40301,
  subjectNotFound: 40401,
  versionNotFound: 40402,
  schemaNotFound: 40403,
  subjectSoftDeleted: 40404,
  subjectNotSoftDeleted: 40405,
  versionSoftDeleted: 40406,
  versionNotSoftDeleted: 40407,
  configNotFound: 40408,
  modeNotFound: 40409,
  /** Confluent also uses 40901, but the tests of its Python client expect this code. */
  incompatible: 409,
  invalidSchema: 42201,
  invalidVersion: 42202,
  invalidConfig: 42203,
  invalidMode: 42204,
  notPermitted: 42205,
  stillReferenced: 42206,
  invalidSubject: 42208,
} as const;

/** A request that the registry refuses. Repeating it does not help. */
export class RegistryError extends MillraceError {
  /** The `error_code` of the response. */
  readonly registryCode: number;

  constructor(registryCode: number, reason: string) {
    const isForbidden = registryCode === errorCodes.forbidden;
    super(isForbidden ? "CLUSTER_AUTHORIZATION_FAILED" : "INVALID_REQUEST", reason);
    this.registryCode = registryCode;
  }

  /** The HTTP status of the response. */
  get status(): number {
    return Number(String(this.registryCode).slice(0, 3));
  }
}

export const refusal = (kind: keyof typeof errorCodes, reason: string): RegistryError =>
  new RegistryError(errorCodes[kind], reason);

export const invalidSchema = (reason: string): RegistryError =>
  refusal("invalidSchema", `Invalid schema: ${abridged(reason, 1000)}`);

/** Cuts the middle out of a long text, so that a message stays readable. */
export const abridged = (text: string, length = 200): string =>
  text.length <= length ? text : `${text.slice(0, length / 2)}...${text.slice(-length / 2)}`;
