module.exports = require("@millrace/postgres");
