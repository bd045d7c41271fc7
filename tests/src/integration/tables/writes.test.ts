import { testTable } from "./table.js";
import { table } from "./writes/index.js";

testTable(table);
