import { table } from "./costs/index.js";
import { testTable } from "./table.js";

testTable(table);
