import { expect, it } from "vitest";
import { keepNewest } from "./live.js";

it("keeps the newest records of each partition, in their order", () => {
  const records = [2, 1, 0].flatMap((partition) =>
    [3, 2, 1].map((offset) => ({ partition, offset })),
  );
  expect(keepNewest(records, 6)).toEqual(records.filter(({ offset }) => offset > 1));
});
