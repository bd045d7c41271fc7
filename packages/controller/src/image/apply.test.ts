import { describe, expect, it } from "vitest";
import { applyRecord } from "./apply.js";
import { emptyImage, topicConfig } from "./metadata-image.js";
import type { MetadataRecord } from "./metadata-record.js";

const setting = (key: string, value: string | null): MetadataRecord => ({
  kind: "config",
  body: { resourceType: "topic", resourceName: "t", key, value },
});

describe("records that change a configuration", () => {
  it("copy it once when they take effect together, and leave alone what others hold", () => {
    const image = emptyImage();
    const newConfigs = new Set<ReadonlyMap<string, string>>();
    applyRecord(image, setting("a", "1"), { newConfigs });
    const first = topicConfig(image, "t");
    newConfigs.clear();
    applyRecord(image, setting("a", "2"), { newConfigs });
    const second = topicConfig(image, "t");
    applyRecord(image, setting("b", "3"), { newConfigs });
    expect(topicConfig(image, "t")).toBe(second);
    expect([...second]).toEqual([
      ["a", "2"],
      ["b", "3"],
    ]);
    expect([...first]).toEqual([["a", "1"]]);
  });

  it("can be taken back one by one", () => {
    const image = emptyImage();
    const newConfigs = new Set<ReadonlyMap<string, string>>();
    const undos: (() => void)[] = [];
    const onUndo = (undo: () => void): number => undos.push(undo);
    applyRecord(image, setting("a", "1"), { newConfigs, onUndo });
    applyRecord(image, setting("a", "2"), { newConfigs, onUndo });
    applyRecord(image, setting("b", "3"), { newConfigs, onUndo });
    undos.pop()?.();
    expect([...topicConfig(image, "t")]).toEqual([["a", "2"]]);
    undos.pop()?.();
    expect([...topicConfig(image, "t")]).toEqual([["a", "1"]]);
  });
});
