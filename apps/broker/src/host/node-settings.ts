// Derives each node's settings from those of `--nodes`.

import { MillraceError } from "@millrace/protocol";
import { storageConfigDefaults } from "@millrace/storage";
import { parseListeners } from "../settings/listener-option.js";
import type { ServerSettings } from "../settings/server-options.js";
import { nodeDirectory } from "./host-directory.js";

export type HostSettings = Omit<ServerSettings, "topics"> &
  Required<Pick<ServerSettings, "dataDirectory" | "nodes" | "port">>;

const invalid = (problem: string): MillraceError =>
  new MillraceError("INVALID_CONFIG_VALUE", `--nodes: ${problem}`);

function shifted(url: string, by: number): string {
  const [, start, port] = /^(.*):(\d+)\/?$/.exec(url) ?? [];
  if (port === undefined) {
    throw invalid(
      `${url} must end in the first node's port, because the others take the next ones`,
    );
  }
  return `${start}:${Number(port) + by}`;
}

/** Returns the address at which the other nodes reach the first one. */
function firstNodeUrl(settings: HostSettings): string {
  const { advertise, host = "127.0.0.1", join = [], nodeUrl, port, tlsCert } = settings;
  const scheme = tlsCert === undefined ? "ws" : "wss";
  if (nodeUrl !== undefined) {
    return nodeUrl;
  }
  if (host !== "0.0.0.0" && host !== "::") {
    return `${scheme}://${host.includes(":") ? `[${host}]` : host}:${port}`;
  }
  if (advertise === undefined) {
    throw invalid(
      `clients need an address for each node, and ${host} is none: add --advertise ${scheme}://HOST:${port}`,
    );
  }
  return join.length > 0 ? advertise : `${scheme}://127.0.0.1:${port}`;
}

/** @throws MillraceError `INVALID_CONFIG_VALUE` */
export function settingsOfNode(settings: HostSettings, index: number): HostSettings {
  const {
    advertise,
    config,
    dataDirectory,
    join = [],
    nodeId,
    nodes,
    port,
    preferredNodeId,
  } = settings;
  if (port === 0 || port + nodes > 65_536) {
    throw invalid(`--port must name the first of ${nodes} consecutive ports`);
  }
  const first = firstNodeUrl(settings);
  return {
    ...settings,
    port: port + index,
    dataDirectory: nodeDirectory(dataDirectory, index),
    nodeUrl: shifted(first, index),
    listeners: parseListeners(settings.listeners).map(
      (listener) => `${listener.name}:${listener.port + index}=${shifted(listener.url, index)}`,
    ),
    ...(advertise !== undefined && { advertise: shifted(advertise, index) }),
    ...(nodeId !== undefined && { nodeId: nodeId + index }),
    ...(preferredNodeId !== undefined && { preferredNodeId: preferredNodeId + index }),
    // Only the first node creates the first user.
    ...(index > 0 && { join: [...join, first], secure: false, newAdminPassword: false }),
    config: {
      "num.partitions": String(nodes),
      "log.journal.bytes": String(Math.ceil(storageConfigDefaults.journalBytes / nodes)),
      ...config,
    },
  };
}
