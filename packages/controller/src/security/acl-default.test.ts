import { expect, it } from "vitest";
import { applyRecord } from "../image/apply.js";
import { emptyImage } from "../image/metadata-image.js";
import { reportRecords } from "../image/start-up-values.js";
import { loginRolloutRecords, undecidedAcls } from "./acl-default.js";
import { aclDecision, aclRecord, enforcementRecords } from "./acls.js";
import { userRecord } from "./users.js";

const verifier = { salt: "", iterations: 4096, storedKey: "", serverKey: "" };

/** A step such as `1+` starts broker 1 with logins, and `1-` without. */
function after(steps: string) {
  const image = emptyImage();
  const start = (step: string, index: number) => {
    const broker = {
      nodeId: Number(step[0]),
      incarnationId: String(index),
      isFenced: false,
    };
    const report = step[1] === "+" ? { "--require-login": "true" } : {};
    return [
      { kind: "registerBroker", body: broker },
      ...reportRecords(image, broker, report),
      ...loginRolloutRecords(image, { registered: { broker, report } }),
    ];
  };
  const others = {
    superuser: () => [
      userRecord("alice", verifier),
      aclRecord("alice", "1", '["allow","all","everything","literal",""]'),
    ],
    off: () => enforcementRecords(image, false),
  };
  for (const [index, step] of steps.split(" ").entries()) {
    for (const record of others[step]?.() ?? start(step, index)) {
      applyRecord(image, record);
    }
  }
  return [aclDecision(image), ...undecidedAcls(image).map(({ severity }) => severity)].join(" ");
}

it.each([
  ["1- superuser 1+", "enforced"],
  ["1- 2- superuser 1+", "undecided"],
  ["1- 2- 1+ superuser 2+", "enforced"],
  ["1- superuser off 1+", "off"],
  ["1- 1+ superuser 1+", "undecided warning"],
  // A restart or an upgrade decides nothing.
  ["1+ 2+ superuser 1+ 2+", "undecided warning"],
  // One broker's forgotten flag.
  ["1+ 2+ superuser 1- 1+", "undecided warning"],
  // A restored cluster has users, but no broker.
  ["superuser 1+", "undecided warning"],
])("after %s, ACLs are %s", (steps, expected) => expect(after(steps)).toBe(expected));
