module.exports = require("@millrace/testing");
