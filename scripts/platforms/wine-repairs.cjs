// Works around two faults of Wine 8 that would hide the results of many tests.

const { realpathSync } = require("node:fs");
const { registerHooks } = require("node:module");
const { Socket } = require("node:net");
const { pathToFileURL } = require("node:url");

// A socket with TCP keep-alive cannot connect. `fetch` and Kafka's clients use such sockets.
Socket.prototype.setKeepAlive = function () {
  return this;
};

// `lstat` takes a workspace's link for a folder, so Node would load the package twice.
registerHooks({
  resolve(specifier, context, next) {
    const found = next(specifier, context);
    return /\/node_modules\/@?millrace\//.test(found.url)
      ? { ...found, url: pathToFileURL(realpathSync.native(new URL(found.url))).href }
      : found;
  },
});
