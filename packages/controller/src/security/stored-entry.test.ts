import { expect, it } from "vitest";
import { configResourceKey, type MetadataImage } from "../image/metadata-image.js";
import { parseAcls } from "./acls.js";
import { parseQuotas } from "./quotas.js";
import { findToken } from "./tokens.js";
import { parseVerifier } from "./users.js";

const tokenId = "mrt_0123456789abcdef";
const verifier = { salt: "c2FsdA==", iterations: 4096, storedKey: "a2V5", serverKey: "c2VjcmV0" };
const token = { tokenId, owner: "alice", createdAtMs: 1, expiresAtMs: 2, verifier, rights: null };

const readers = {
  user: parseVerifier,
  acl: (text: string) => parseAcls("alice", new Map([["id", text]]))[0],
  quota: (text: string) => parseQuotas(new Map([["id", text]]))[0],
  token(text: string) {
    const key = configResourceKey("cluster", `token:${tokenId}`);
    const configs = new Map([[key, new Map([["token", text]])]]);
    return findToken({ configs } as unknown as MetadataImage, tokenId);
  },
};

it("reads operations, resource types and limits that only a newer release knows", () => {
  const right = { operation: "evolve", resourceType: "subject", patternType: "literal", name: "s" };
  const quota = { user: "alice", clientId: null, limits: { newer_rate: 1, max_connections: 2 } };
  expect(readers.acl('["allow","evolve","subject","literal","s"]')).toMatchObject(right);
  expect(readers.token(JSON.stringify({ ...token, rights: [right] }))?.rights).toMatchObject([
    right,
  ]);
  expect(JSON.stringify(readers.quota(JSON.stringify(quota)))).toBe(JSON.stringify(quota));
});

it.each([verifier, { ...verifier, sha512: verifier }])("rewrites a verifier unchanged", (value) => {
  expect(JSON.stringify(parseVerifier(JSON.stringify(value)))).toBe(JSON.stringify(value));
});

it.each([
  ["user", JSON.stringify({ ...verifier, iterations: "many" }), "iterations"],
  ["user", "c2VjcmV0", "JSON"],
  ["token", JSON.stringify({ ...token, expiresAtMs: undefined }), "expiresAtMs"],
  ["acl", '["allow","read","topic"]', "patternType"],
  ["quota", '{"user":"a","clientId":null,"limits":{"max_connections":"2"}}', "max_connections"],
  ["quota", '{"user":"a","clientId":null}', "limits"],
] as const)("refuses a damaged %s entry without quoting it: %s", (kind, text, field) => {
  const read = () => readers[kind](text);
  expect(read).toThrow(expect.objectContaining({ code: "CORRUPT_MESSAGE" }));
  expect(read).toThrow(field);
  expect(read).not.toThrow("c2VjcmV0");
});
