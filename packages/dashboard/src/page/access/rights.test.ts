import { describe, expect, it } from "vitest";
import { aclCommand } from "../data/shared.js";
import { rightOf, type TypedRight } from "./rights.js";

const commandFor = (typed: Partial<TypedRight>, principal = "billing"): string | undefined => {
  const right = rightOf({ operation: "read", resourceType: "topic", name: "", ...typed });
  return right && aclCommand("add", { principal, effect: "allow", ...right });
};

// These are the quotes of a POSIX shell. The protocol's package tests those for Windows.
describe.skipIf(process.platform === "win32")("the command that a rule is shown as", () => {
  it.each([
    [{ name: "orders" }, "billing read topic:orders"],
    [{ name: "orders-*" }, "billing read 'topic:orders-*'"],
    [{ name: "*" }, "billing read 'topic:*'"],
    [
      { resourceType: "group", name: "it's mine" },
      `billing read "$(printf 'group:it\\047s mine')"`,
    ],
    [{ resourceType: "cluster", operation: "describe", name: "left" }, "billing describe cluster"],
    [{ resourceType: "everything", operation: "all" }, "billing everything"],
  ] as const)("%j", (typed, expected) => {
    expect(commandFor(typed)).toBe(`millrace acls add ${expected}`);
  });

  it("quotes the user, says that a rule denies, and waits for a name", () => {
    const right = rightOf({ operation: "write", resourceType: "topic", name: "a" });
    const rule = { principal: "*", effect: "deny", ...right } as Parameters<typeof aclCommand>[1];
    expect(aclCommand("remove", rule)).toBe("millrace acls remove '*' write topic:a --deny");
    expect(commandFor({})).toBeUndefined();
  });
});
