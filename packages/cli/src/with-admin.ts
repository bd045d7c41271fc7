// Connects a command to the admin client. Commands that only produce or consume do not load it.

import { Admin } from "@millrace/client-admin";
import type { ClusterClient } from "@millrace/client-core";
import { withClient } from "./client.js";
import type { ClientOptions } from "./command.js";
import type { CommandContext } from "./context.js";

/** As `withClient`, with an admin client on the connection. */
export const withAdmin = <Result>(
  context: CommandContext,
  options: ClientOptions,
  use: (admin: Admin, client: ClusterClient) => Promise<Result>,
): Promise<Result> => withClient(context, options, (client) => use(new Admin({ client }), client));
