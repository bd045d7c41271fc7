module.exports = require("millrace/protobuf");
