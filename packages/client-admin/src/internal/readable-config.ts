import { isMillraceError } from "@millrace/protocol";
import type { Admin } from "../admin.js";
import type { ConfigEntry, ConfigResource } from "../topics/configs.js";

/**
 * Returns the settings of each resource, and none for a resource that the client may not read. A step
 * that the program has not asked for uses this, so that the program needs no right for it.
 */
export async function readableConfigs(
  admin: Pick<Admin, "describeConfigs">,
  resources: readonly ConfigResource[],
  options?: Parameters<Admin["describeConfigs"]>[1],
): Promise<(readonly ConfigEntry[])[]> {
  try {
    const configs = await admin.describeConfigs(resources, options);
    return configs.map((config) => (config.ok ? config.entries : []));
  } catch (error) {
    if (!isMillraceError(error) || !error.code.endsWith("_AUTHORIZATION_FAILED")) {
      throw error;
    }
  }
  if (resources.length === 1) {
    return [[]];
  }
  // The broker refuses a whole request for one forbidden resource.
  const singles = resources.map((resource) => readableConfigs(admin, [resource], options));
  return (await Promise.all(singles)).flat();
}
