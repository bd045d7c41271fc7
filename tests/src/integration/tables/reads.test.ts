import { table } from "./reads/index.js";
import { testTable } from "./table.js";

testTable(table);
