module.exports = require("millrace");
