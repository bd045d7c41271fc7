module.exports = require("@millrace/server");
