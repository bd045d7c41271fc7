import { gates } from "@millrace/protocol";
import { expect, it } from "vitest";
import {
  BASE_VERSION,
  isGateOpen,
  METADATA_VERSION_FEATURE,
  NEWEST_KNOWN,
} from "./metadata-version.js";

const at = (version) => ({ features: new Map([[METADATA_VERSION_FEATURE, version]]) });

it.each(Object.entries(gates))("the gate %s opens with cluster upgrade", (name, gate) => {
  const advice = `the previous release passes ${name}: delete the gate, and what it guards against`;
  expect(isGateOpen(at(BASE_VERSION), gate), advice).toBe(false);
  expect(isGateOpen(at(NEWEST_KNOWN), gate)).toBe(true);
});
