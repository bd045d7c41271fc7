module.exports = require("@millrace/nestjs");
