// Loads `ws` so that it also works inside an ES-module bundle. `ws` is CommonJS, and esbuild leaves
// its `require("events")` calls to a global `require`, which an ES module does not have. The order
// of the two imports matters: that global exists only while `ws` loads.

import { removeTemporaryRequire } from "./temporary-require.js";

// This comment keeps the import sorter from moving `ws` up.

import { WebSocketServer as Server, WebSocket as Socket } from "#ws";

removeTemporaryRequire();

// With a re-export, esbuild's `splitting` links importers to `ws` directly, and loads it first.
export const WebSocket: typeof Socket = Socket;
export type WebSocket = Socket;
export const WebSocketServer: typeof Server = Server;
export type WebSocketServer = Server;
