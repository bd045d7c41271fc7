import { createColors } from "picocolors";
import { expect, it } from "vitest";
import { renderTable } from "./table.js";

it("keeps each row on one line, and aligns wide characters", () => {
  const columns = [
    { title: "Group", value: (name: string) => name },
    { title: "N", value: () => "1" },
  ];
  expect(renderTable(["two\nlines", "東京"], columns, { colors: createColors(false) })).toBe(
    ["Group       N", "two\\nlines  1", "東京        1"].join("\n"),
  );
});
