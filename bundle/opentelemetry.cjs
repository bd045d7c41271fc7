module.exports = require("millrace/opentelemetry");
