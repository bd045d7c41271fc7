// Virtual time does not wait for an import, so the lazy modules are loaded before a seed.

import { loadMirrors } from "@millrace/broker";
import { answerWithoutLog } from "@millrace/schema-registry";
import { Simulation } from "@millrace/simulation";
import { schemaWith } from "./applications/schemas.js";

export async function loadModules(): Promise<void> {
  await loadMirrors();
  for (const source of [{ schema: schemaWith("any") }, { schema: "{}", schemaType: "JSON" }]) {
    const body = JSON.stringify(source);
    await answerWithoutLog(
      { operation: "register", subject: "any", parameters: new Map(), body, may: () => true },
      new Simulation({ seed: 1 }).node("any").runtime(),
    );
  }
}
