// A restore leaves the settings of a queue as they are, so a warning names those that have changed.

import type { MetadataImage } from "@millrace/controller";
import { groupConfig, queueSettings } from "@millrace/controller";
import type { Found } from "./backup-choice.js";

export function queueWarnings({ backup, source: { name } }: Found, image: MetadataImage): string[] {
  const present = groupConfig(image, name);
  const changed = [...(groupConfig(backup.image, name) ?? [])].filter(
    ([key, value]) => present?.get(key) !== value,
  );
  const warnings: string[] = [];
  if (changed.length > 0) {
    const commands = changed.flatMap(
      ([key, value]) =>
        Object.values(queueSettings)
          .find((it) => it.key === key)
          ?.command(name, value) ?? [],
    );
    const remedy = commands.length === 0 ? "." : `: ${commands.join("; ")}`;
    warnings.push(
      `These settings of the queue ${name} have changed since the backup, and are not restored: ${changed.map(([key]) => key).join(", ")}. Set them again before you start workers${remedy}`,
    );
  }
  return warnings;
}
