// Node resolves the import `#ws` to this file, and bundlers resolve it to `ws` itself. The ES module
// of `ws` makes Node scan eight CommonJS files for their exports, which takes longer than to load them.

const { WebSocket, WebSocketServer } = require("ws");

module.exports = { WebSocket, WebSocketServer };
