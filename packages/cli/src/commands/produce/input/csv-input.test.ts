import { expect, it } from "vitest";
import { readCsv } from "./csv-input.js";

it("refuses the dashboard's export, whose cells are not the records' bytes", async () => {
  async function* chunks() {
    yield Buffer.from(
      "\ufefftime,partition,offset,key,value,headers,key_format,value_format,key_decoded,value_decoded\r\n",
    );
    yield Buffer.from(`,0,0,"k","'=SUM(A1)",,text,text,,\r\n`);
  }
  const options = { topic: "t", keyColumn: "key", valueColumn: "value" };
  await expect(Array.fromAsync(readCsv(chunks(), options, () => {}))).rejects.toMatchObject({
    hint: expect.stringContaining("JSON lines"),
  });
});
