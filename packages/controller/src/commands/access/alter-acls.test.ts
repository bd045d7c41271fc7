import type { AclRule } from "@millrace/protocol";
import { describe, expect, it } from "vitest";
import { applyRecord } from "../../image/apply.js";
import { imageDifference } from "../../image/image-difference.js";
import { freezeImage, imageRecords } from "../../image/image-records.js";
import { emptyImage, type MutableMetadataImage } from "../../image/metadata-image.js";
import { administrators, allAcls, areAclsEnforced, storedAcls } from "../../security/acls.js";
import { userNames } from "../../security/users.js";
import type { CommandContext, CommandOutcome } from "../command.js";
import { type AlterAclsRequest, alterAcls } from "./alter-acls.js";
import { type AlterUsersRequest, alterUsers } from "./alter-users.js";

let lastUuid = 0;
const context = { randomUuid: () => String(++lastUuid) } as unknown as CommandContext;
const verifier = { salt: "", iterations: 4096, storedKey: "", serverKey: "" };

const reads: AclRule = {
  principal: "alice",
  effect: "allow",
  operation: "read",
  resourceType: "topic",
  patternType: "literal",
  name: "orders",
};
const everything = (principal: string): AclRule => ({
  principal,
  effect: "allow",
  operation: "all",
  resourceType: "everything",
  patternType: "literal",
  name: "",
});

/** "NONE", or why nothing was done. */
function run<R>(image: MutableMetadataImage, outcome: CommandOutcome<R>): string {
  for (const record of outcome.ok ? outcome.records : []) {
    applyRecord(image, record);
  }
  return outcome.ok ? "NONE" : `${outcome.error}: ${outcome.message}`;
}
const change = (image: MutableMetadataImage, request: Partial<AlterAclsRequest>): string =>
  run(image, alterAcls(image, { create: [], delete: [], isEnforced: null, ...request }, context));
const users = (image: MutableMetadataImage, request: AlterUsersRequest): string => {
  const outcome = alterUsers(image, request, context);
  run(image, outcome);
  return outcome.ok ? outcome.response.map(({ error }) => error).join() : outcome.error;
};
const create = (name: string) => ({ name, change: "create", verifier }) as const;
const remove = (name: string) => ({ name, change: "delete", verifier: null }) as const;

describe("access rules", () => {
  it("are there once, however often they are created, and go when they are deleted", () => {
    const image = emptyImage();
    expect(change(image, { create: [reads, reads] })).toBe("NONE");
    expect(change(image, { create: [reads, { ...reads, operation: "write" }] })).toBe("NONE");
    expect(allAcls(image)).toHaveLength(2);
    const before = storedAcls(image, "alice");
    expect(change(image, { delete: [reads, { ...reads, name: "other" }] })).toBe("NONE");
    expect(allAcls(image)).toEqual([{ ...reads, operation: "write" }]);
    expect(storedAcls(image, "alice")).not.toBe(before);
  });

  it("are the same after a snapshot, for a new node and for one that was behind (etcd#14571)", () => {
    const image = emptyImage();
    change(image, { create: [{ ...reads, effect: "deny" }, everything("bob")] });
    const [fresh, behind] = [emptyImage(), emptyImage()];
    change(behind, { create: [reads] });
    for (const record of imageRecords(freezeImage(image))) {
      applyRecord(fresh, record);
    }
    for (const record of imageDifference(behind, image)) {
      applyRecord(behind, record);
    }
    expect(allAcls(fresh)).toEqual(allAcls(image));
    expect(allAcls(behind)).toEqual(allAcls(image));
  });

  it("are refused when they mean nothing, all of a request together", () => {
    const image = emptyImage();
    for (const wrong of [
      { principal: "" },
      { principal: "a\nb" },
      { name: "" },
      { name: "*", patternType: "prefixed" },
      { resourceType: "group", operation: "write" },
      { resourceType: "cluster" },
      { ...everything("x"), effect: "deny" },
      { ...everything("x"), operation: "read" },
    ] as const) {
      const answer = change(image, { create: [reads, { ...reads, ...wrong }] });
      expect(answer, JSON.stringify(wrong)).toMatch(/^INVALID_REQUEST/);
    }
    const many = Array.from({ length: 1_001 }, (_, index) => ({ ...reads, name: `t${index}` }));
    expect(change(image, { create: many })).toMatch(/^POLICY_VIOLATION: alice/);
    expect(allAcls(image)).toEqual([]);
  });

  it.each([{ name: "secret " }, { name: "secret, bulk" }, { principal: "billing " }])(
    "are refused with %j, which would protect nothing",
    (fields) => {
      const create = [{ ...reads, effect: "deny", ...fields }];
      expect(change(emptyImage(), { create })).toMatch(/^INVALID_REQUEST/);
    },
  );

  it("are refused when a topic's name only looks like a pattern: it would match nothing", () => {
    const image = emptyImage();
    expect(change(image, { create: [{ ...reads, effect: "deny", name: "secret*" }] })).toContain(
      "make the pattern prefixed",
    );
    expect(change(image, { create: [{ ...reads, name: "*" }] })).toBe("NONE");
  });

  it("are enforced only while some user may change them", () => {
    const image = emptyImage();
    expect(change(image, { isEnforced: true })).toMatch(/^POLICY_VIOLATION/);
    // Whoever has no password cannot come in.
    expect(change(image, { create: [everything("bob")], isEnforced: true })).toMatch(/^POLICY/);
    expect(users(image, { users: [create("alice"), create("bob")] })).toBe("NONE,NONE");
    expect(change(image, { create: [everything("bob")], isEnforced: true })).toBe("NONE");
    expect(areAclsEnforced(image)).toBe(true);
    expect(change(image, { delete: [everything("bob")] })).toMatch(/^POLICY_VIOLATION/);
    expect(users(image, { users: [remove("bob")] })).toBe("POLICY_VIOLATION");
    expect(change(image, { create: [everything("alice")] })).toBe("NONE");
    expect(users(image, { users: [remove("alice"), remove("bob")] })).toBe("NONE,POLICY_VIOLATION");
    expect([...administrators(image)]).toEqual(["bob"]);
    expect(change(image, { isEnforced: false, delete: [everything("bob")] })).toBe("NONE");
    expect(areAclsEnforced(image)).toBe(false);
  });

  it("go with their user: the next one of the name begins without rights", () => {
    const image = emptyImage();
    users(image, { users: [create("alice")] });
    change(image, { create: [reads] });
    users(image, { users: [remove("alice")] });
    expect(allAcls(image)).toEqual([]);
  });

  it("begin with the first user of a secure cluster, who may do everything", () => {
    const image = emptyImage();
    expect(users(image, { users: [create("admin")], areFirst: true })).toBe("NONE");
    expect(areAclsEnforced(image)).toBe(true);
    expect([...administrators(image)]).toEqual(["admin"]);
    expect(users(image, { users: [create("ANONYMOUS")] })).toBe("INVALID_REQUEST");
    expect(userNames(image)).toEqual(["admin"]);
  });
});
