/**
 * Names that only Millrace's own packages use. They may change in any release.
 * @packageDocumentation
 */

export { compilePattern } from "../formats/json-schema/compile-pattern.js";
export { loadJsonValidation } from "../formats/json-schema/load-validation.js";
export { SchemaMerge } from "../schema-merge.js";
export { contentOf } from "../state/fields.js";
export type { Fields, Version } from "../state/records.js";
export { contextPrefixOf } from "../state/subject-names.js";
