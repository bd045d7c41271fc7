// Connects a command to the schema registry.

import { SchemaRegistry } from "@millrace/client-schemas";
import { withClient } from "../../client.js";
import type { ClientOptions } from "../../command.js";
import type { CommandContext } from "../../context.js";

export const withRegistry = <Result>(
  context: CommandContext,
  options: ClientOptions,
  use: (registry: SchemaRegistry) => Promise<Result>,
): Promise<Result> => withClient(context, options, (client) => use(new SchemaRegistry(client)));
