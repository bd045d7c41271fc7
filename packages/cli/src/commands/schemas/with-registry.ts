// Connects a command to the schema registry.

import { SchemaRegistry } from "@millrace/client-schemas";
import { withClient } from "../../client.js";
import type { CommandContext } from "../../context.js";
import type { ClientOptions, OutputOptions } from "../../options.js";

export type RegistryOptions = ClientOptions & OutputOptions;

export const withRegistry = <Result>(
  context: CommandContext,
  options: RegistryOptions,
  use: (registry: SchemaRegistry) => Promise<Result>,
): Promise<Result> => withClient(context, options, (client) => use(new SchemaRegistry(client)));
