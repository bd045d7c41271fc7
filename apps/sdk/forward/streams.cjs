module.exports = require("@millrace/streams");
