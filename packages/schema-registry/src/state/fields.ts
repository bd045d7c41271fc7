// Reads the JSON objects that requests and stored records have in common.

import { schemaTypes } from "../formats/format.js";
import { DEPTH_MAX, ID_MAX, REFERENCES_MAX } from "../limits.js";
import { invalidSchema, refusal } from "../registry-error.js";
import {
  type Config,
  type Content,
  compatibilityLevels,
  type Fields,
  type Mode,
  modes,
  type Reference,
} from "./records.js";

export const isFields = (value: unknown): value is Fields =>
  typeof value === "object" && value !== null && !Array.isArray(value);

/** Returns whether a value can be an id or a version. */
export const isPositive = (value: unknown): value is number =>
  Number.isInteger(value) && (value as number) >= 1 && (value as number) <= ID_MAX;

const among = <T extends string>(names: readonly T[], value: unknown): T | undefined =>
  names.find((name) => typeof value === "string" && name === value.toUpperCase());

const isShallow = (value: unknown, depth: number): boolean =>
  typeof value !== "object" ||
  value === null ||
  (depth > 0 && Object.values(value).every((inner) => isShallow(inner, depth - 1)));

function optionalObject(fields: Fields, key: string): Fields | undefined {
  const value = fields[key] ?? undefined;
  if (value !== undefined && !(isFields(value) && isShallow(value, DEPTH_MAX))) {
    throw invalidSchema(`"${key}" must be an object that is nested at most ${DEPTH_MAX} levels`);
  }
  return value;
}

function referenceOf(value: unknown): Reference {
  const { name, subject, version } = isFields(value) ? value : ({} as Fields);
  const isVersion = isPositive(version) || version === -1;
  if (typeof name !== "string" || typeof subject !== "string" || !isVersion) {
    throw invalidSchema('each reference needs a "name", a "subject" and a "version" number');
  }
  return { name, subject, version };
}

/** @throws RegistryError `invalidSchema` */
export function contentOf(fields: Fields): Content {
  const { schema } = fields;
  const references = fields["references"] ?? [];
  const schemaType = among(schemaTypes, fields["schemaType"] || "AVRO");
  if (typeof schema !== "string" || schema.trim() === "") {
    throw invalidSchema('"schema" must be a string that holds the text of the schema');
  }
  if (schemaType === undefined) {
    throw invalidSchema(`"schemaType" must be one of ${schemaTypes.join(", ")}`);
  }
  if (!Array.isArray(references) || references.length > REFERENCES_MAX) {
    throw invalidSchema(`"references" must be an array of at most ${REFERENCES_MAX} entries`);
  }
  return {
    schemaType,
    // A schema that was read from a file may begin with a byte-order mark.
    schema: schema.replace(/^\uFEFF/, ""),
    references: references.map(referenceOf),
    metadata: optionalObject(fields, "metadata"),
    ruleSet: optionalObject(fields, "ruleSet"),
  };
}

/** These settings change which schema or rules a client gets, so ignoring them would mislead. */
const unsupportedSettings = [
  ...["alias", "defaultMetadata", "overrideMetadata"],
  ...["defaultRuleSet", "overrideRuleSet"],
];

/** @throws RegistryError `invalidConfig` */
export function configOf(fields: Fields): Config {
  const level = fields["compatibility"] ?? fields["compatibilityLevel"] ?? undefined;
  const normalize = fields["normalize"] ?? undefined;
  const compatibilityGroup = fields["compatibilityGroup"] ?? undefined;
  const compatibilityLevel = among(compatibilityLevels, level);
  const unsupported = unsupportedSettings.find((key) => fields[key]);
  if (level !== undefined && compatibilityLevel === undefined) {
    const valid = compatibilityLevels.join(", ");
    throw refusal("invalidConfig", `Invalid compatibility level. Valid values are ${valid}`);
  }
  if (normalize !== undefined && typeof normalize !== "boolean") {
    throw refusal("invalidConfig", 'Invalid config: "normalize" must be true or false');
  }
  if (compatibilityGroup !== undefined && typeof compatibilityGroup !== "string") {
    throw refusal("invalidConfig", 'Invalid config: "compatibilityGroup" must be a string');
  }
  if (unsupported !== undefined) {
    throw refusal("invalidConfig", `Invalid config: "${unsupported}" is not supported; remove it`);
  }
  return {
    ...(compatibilityLevel !== undefined && { compatibilityLevel }),
    ...(normalize !== undefined && { normalize }),
    ...(compatibilityGroup !== undefined && { compatibilityGroup }),
  };
}

/** @throws RegistryError `invalidMode` */
export function modeOf(fields: Fields): Mode {
  const mode = among(modes, fields["mode"]);
  if (mode === undefined) {
    throw refusal("invalidMode", `Invalid mode. Valid values are ${modes.join(", ")}`);
  }
  return mode;
}
