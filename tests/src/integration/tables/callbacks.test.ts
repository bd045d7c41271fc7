import { table } from "./callbacks/index.js";
import { testTable } from "./table.js";

testTable(table);
