#!/usr/bin/env node
require("./run-command.cjs")("@millrace/cli");
