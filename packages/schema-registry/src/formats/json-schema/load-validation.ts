import type { jsonValidation } from "./validate-json.js";

/** Loads the validator on first use, because Ajv is large. */
export const loadJsonValidation = async (): Promise<typeof jsonValidation> =>
  (await import("./validate-json.js")).jsonValidation;
