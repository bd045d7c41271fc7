module.exports = require("@millrace/nestjs/transport");
