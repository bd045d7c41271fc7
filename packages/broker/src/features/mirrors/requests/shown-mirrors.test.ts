import { expect, it } from "vitest";
import { HiddenNames } from "../../../security/hidden-names.js";
import { shownMirror } from "./shown-mirrors.js";

it("keeps a hidden topic's lag and problems, without the names of topics and groups", () => {
  const image = { topicsByName: new Map(["orders", "takeover"].map((name) => [name, { name }])) };
  const access = { isUnbound: false, may: (_operation, _type, name) => name === "orders" };
  const topic = (name) => ({ name, lagRecords: 7, lagMs: 1, lostTopic: null, lostRecords: 0 });
  const mirror = {
    name: "all",
    topics: [topic("orders"), topic("takeover")],
    problems: [
      { cause: "other", subject: "orders-0", message: "it is slow" },
      { cause: "other", subject: "takeover-0", message: "it is slow" },
      { cause: "other", subject: "takeover.new", message: "cannot create takeover.new" },
    ],
    notes: ["topic takeover is tiered", "group takeover-team has members here"],
  };
  const shown = shownMirror(mirror, new HiddenNames(image, access));
  expect(JSON.stringify(shown)).not.toContain("takeover");
  expect(shown.topics).toMatchObject([topic("orders"), { lagRecords: 7 }]);
  expect(shown.problems).toMatchObject([mirror.problems[0], { message: "it is slow" }, {}]);
});
