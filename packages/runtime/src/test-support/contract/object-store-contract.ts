// The contract of `ObjectStore`.

import type { ObjectStore } from "../../object-store.js";
import {
  type ContractHarness,
  caseRunner,
  patternBytes,
  rejectionCode,
  sameBytes,
  type TestFramework,
} from "./harness.js";

async function listed(store: ObjectStore, prefix: string): Promise<string[]> {
  const entries: string[] = [];
  for await (const { key, sizeBytes } of store.list(prefix)) {
    entries.push(`${key} ${sizeBytes}`);
  }
  return entries.sort();
}

/** Registers the cases that every object store passes. Each subject must be empty. */
export function objectStoreContract(
  framework: TestFramework,
  harness: ContractHarness<ObjectStore>,
): void {
  const { describe, expect } = framework;
  const test = caseRunner(framework, harness);

  describe("an object store", () => {
    test("returns what was put: nothing, a view, or megabytes", async (store) => {
      const large = patternBytes(3_000_000);
      for (const bytes of [new Uint8Array(0), large.subarray(7, 99), large]) {
        await store.put("a/b.c/object", bytes);
        expect(sameBytes(await store.get("a/b.c/object"), bytes)).toBe(true);
      }
    });

    test("returns as much of a range as the object has", async (store) => {
      await store.put("object", Uint8Array.of(0, 1, 2, 3, 4));
      const read = async (position: number, length: number): Promise<number[]> => [
        ...(await store.get("object", { position, length })),
      ];
      expect(await read(1, 2)).toEqual([1, 2]);
      expect(await read(3, 100)).toEqual([3, 4]);
      expect(await read(9, 1)).toEqual([]);
    });

    test("returns a range in the caller's memory", async (store) => {
      await store.put("object", Uint8Array.of(0, 1, 2, 3, 4));
      const memory = new Uint8Array(6);
      const bytes = await store.get("object", {
        position: 3,
        length: 4,
        into: memory.subarray(1, 5),
      });
      expect([...bytes]).toEqual([3, 4]);
      expect([...memory]).toEqual([0, 3, 4, 0, 0, 0]);
    });

    test("reports a missing object, and deletes one twice", async (store) => {
      expect(await rejectionCode(store.get("a/none"))).toBe("NOT_FOUND");
      await store.put("a/one", Uint8Array.of(1));
      await store.delete("a/one");
      await store.delete("a/one");
      expect(await rejectionCode(store.get("a/one"))).toBe("NOT_FOUND");
      expect(await listed(store, "a/")).toEqual([]);
    });

    test("lists everything below a prefix, and nothing beside it", async (store) => {
      for (const key of ["a/1", "a/b/2", "a/b/c/3", "a/d", "a/e", "ab/4"]) {
        await store.put(key, new Uint8Array(key.length));
      }
      const all = ["a/1 3", "a/b/2 5", "a/b/c/3 7", "a/d 3", "a/e 3"];
      expect(await listed(store, "a/")).toEqual(all);
      expect(await listed(store, "none/")).toEqual([]);
    });

    test("refuses keys that could leave its prefix", async (store) => {
      for (const key of ["", "../a", "/a", "a//b", "a/./b", "a?b", "a\\b", "a".repeat(1025)]) {
        expect(await rejectionCode(store.put(key, Uint8Array.of(1))), key).toBe("INVALID_REQUEST");
        expect(await rejectionCode(store.get(key)), key).toBe("INVALID_REQUEST");
        expect(await rejectionCode(store.delete(key)), key).toBe("INVALID_REQUEST");
      }
    });
  });
}
