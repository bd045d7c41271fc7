import { testTable } from "./table.js";
import { table } from "./waits/index.js";

testTable(table);
