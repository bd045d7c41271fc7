import type { Site } from "../../harnesses/sim/site.js";

/** Returns a broker's place in the site's `hosts` and `machines`. Ids follow the order of joining. */
export async function placeOf(site: Site, nodeId: number): Promise<number> {
  const { brokers } = await site.admin.describeCluster();
  const url = brokers.find((broker) => broker.nodeId === nodeId)?.url ?? "";
  return site.host.urls.findIndex((own) => url.startsWith(own));
}
