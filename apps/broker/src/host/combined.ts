// Combines the health and the metrics of a host's nodes, so that one port speaks for all.

import type { Health } from "@millrace/broker";

interface OtherNode {
  readonly port: number | undefined;
  /** Undefined while the node is down. */
  readonly health: Health | undefined;
}

/** A host with a node that is down has the status `starting`, which fails the readiness probe. */
export function combinedHealth(own: Health, others: readonly OtherNode[]): Health {
  const all = [own, ...others.flatMap(({ health }) => health ?? [])];
  const sum = (count: (health: Health) => number): number =>
    all.reduce((total, health) => total + count(health), 0);
  const down = others.filter(({ health }) => health?.status !== "running");
  return {
    // A probe fails for the whole host if any of its nodes has one of these fields.
    ...Object.assign({}, ...all.toReversed().map(fitnessFields)),
    ...own,
    status: own.status === "running" && down.length > 0 ? "starting" : own.status,
    host: { nodes: others.length + 1, downPorts: down.flatMap(({ port }) => port ?? []) },
    disk: all.some(({ disk }) => disk === "full") ? "full" : "ok",
    quarantined: all.flatMap(({ quarantined }) => quarantined),
    uncleanable: all.flatMap(({ uncleanable }) => uncleanable),
    stalls: all.flatMap(({ stalls = [] }) => stalls),
    replicasBehind: sum(({ replicasBehind = 0 }) => replicasBehind),
    coordinatorsLoading: sum(({ coordinatorsLoading = 0 }) => coordinatorsLoading),
    connections: sum(({ connections }) => connections),
  };
}

const fitnessFields = ({ diskStalledMs, fault, notReachedBy }: Health): Partial<Health> => ({
  ...(diskStalledMs !== undefined && { diskStalledMs }),
  ...(fault !== undefined && { fault }),
  ...(notReachedBy !== undefined && { notReachedBy }),
});

/** Gives each sample the label `port`, and keeps the samples of one metric together. */
export function combinedMetrics(texts: readonly (readonly [port: number, text: string])[]): string {
  const families = new Map<string, { readonly head: Set<string>; readonly samples: string[] }>();
  for (const [port, text] of texts) {
    let family = { head: new Set<string>(), samples: [] as string[] };
    for (const line of text.split("\n").filter(Boolean)) {
      const [, name] = /^# (?:HELP|TYPE) (\S+)/.exec(line) ?? [];
      if (name === undefined) {
        const label = `{port="${port}"`;
        family.samples.push(
          line.replace(/[{ ]/, (at) => (at === "{" ? `${label},` : `${label}} `)),
        );
      } else {
        family = families.get(name) ?? { head: new Set(), samples: [] };
        families.set(name, family);
        family.head.add(line);
      }
    }
  }
  const lines = [...families.values()].flatMap(({ head, samples }) => [...head, ...samples]);
  return `${lines.join("\n")}\n`;
}
