import { expect, it } from "vitest";
import { Store, undoAll } from "./store.js";

it("undoes the entries of getOrInsert as those of set", () => {
  const store = new Store();
  const map = store.map("counts").set("old", 1);
  const undos = store.record(() => {
    expect(map.getOrInsert("old", 2)).toBe(1);
    expect(map.getOrInsert("new", 3)).toBe(3);
    expect(map.getOrInsertComputed("computed", () => 4)).toBe(4);
  });
  undoAll(undos);
  expect([...map]).toEqual([["old", 1]]);
});
