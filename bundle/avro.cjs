module.exports = require("millrace/avro");
