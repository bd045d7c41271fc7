// Loads `ws` so that it also works inside an ES-module bundle. `ws` is CommonJS, and esbuild leaves
// its `require("events")` calls to a global `require`, which an ES module does not have. The order
// of the two imports matters: that global exists only while `ws` loads.

import { removeTemporaryRequire } from "./temporary-require.js";

// This comment keeps the import sorter from moving `ws` up.

import { WebSocket, WebSocketServer } from "#ws";

removeTemporaryRequire();

export { WebSocket, WebSocketServer };
