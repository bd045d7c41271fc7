// `remote.storage.url`, the only broker key whose value is free text.

import { REMOTE_STORAGE_URL } from "@millrace/controller";

export { REMOTE_STORAGE_URL };

/** The key's entry for listings and the manual. */
export const remoteStorageUrlKey = {
  key: REMOTE_STORAGE_URL,
  default: "",
  example: "s3://bucket/prod",
  documentation:
    "The object store for backups: `s3://BUCKET/PREFIX` or `file:///PATH`, the same on all brokers. Empty: no backups.",
} as const;

const parameter =
  "(endpoint=https?(://|%3A%2F%2F)[^&@#]+|region=[\\w-]+|credentials=aws|addressing=(virtual|path))";
const valid = new RegExp(
  `^(file:///[^?#]+|s3://[\\w.-]+(/[\\w-][\\w.-]*)*/?(\\?${parameter}(&${parameter}){0,3})?)?$`,
);

/** The problem omits the value, in which a user may have put a secret. */
export const remoteStorageUrlProblem = (value: string): string | undefined =>
  valid.test(value)
    ? undefined
    : "expected file:///PATH or s3://BUCKET/PREFIX, optionally with ?endpoint=URL&region=NAME&credentials=aws&addressing=virtual. A prefix has letters, digits and . _ - /; keys belong in AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY";

/** Returns undefined if backups are off. */
export const remoteStorageUrl = (config: {
  readonly entries: Readonly<Record<string, string>>;
}): string | undefined => config.entries[REMOTE_STORAGE_URL] || undefined;
