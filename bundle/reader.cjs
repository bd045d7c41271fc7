module.exports = require("millrace/reader");
