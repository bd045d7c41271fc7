// `millrace schemas config`: shows or sets the compatibility level of a subject, or the default.

import type { CompatibilityLevel } from "@millrace/client-schemas";
import { compatibilityLevels } from "@millrace/client-schemas";
import { InvalidArgumentError, Option } from "commander";
import type { ClientOptions, Definition } from "../../command.js";
import type { CommandContext } from "../../context.js";
import { jsonText } from "../../terminal/json.js";
import { withRegistry } from "./with-registry.js";

interface Options extends ClientOptions {
  readonly compatibility?: CompatibilityLevel;
  readonly reset?: boolean;
}

function parseLevel(text: string): CompatibilityLevel {
  const level = compatibilityLevels.find((each) => each === text.toUpperCase().replace("-", "_"));
  if (level === undefined) {
    throw new InvalidArgumentError(`Expected one of ${compatibilityLevels.join(", ")}.`);
  }
  return level;
}

async function config(
  context: CommandContext,
  subject: string | null,
  options: Options,
): Promise<void> {
  const { signal, terminal } = context;
  const compatibility = await withRegistry(context, options, async (registry) => {
    if (options.compatibility !== undefined || options.reset) {
      await registry.setCompatibility(subject, options.compatibility ?? null, { signal });
    }
    return registry.compatibility(subject, { signal });
  });
  terminal.out(options.json ? jsonText({ subject, compatibility }) : compatibility);
}

export const schemasConfigCommand: Definition = (command) =>
  command
    .argument("[subject]", "a subject (default: the level of all subjects without their own)")
    .option("--compatibility <level>", `set it: ${compatibilityLevels.join(", ")}`, parseLevel)
    .addOption(new Option("--reset", "return to the default level").conflicts("compatibility"))
    .clientOptions()
    .examples([
      "millrace schemas config",
      "millrace schemas config orders-value --compatibility FULL_TRANSITIVE",
    ])
    .runs((context, subject: string | undefined, options: Options) =>
      config(context, subject ?? null, options),
    );
