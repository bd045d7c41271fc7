module.exports = require("@millrace/streams/disk");
