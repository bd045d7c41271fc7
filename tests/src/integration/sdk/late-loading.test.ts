import { Millrace } from "millrace";
import { expect, it } from "vitest";
import { Shop } from "../handlers/shop.js";

it("sends a batch whose library for zstd could not be loaded at first", () =>
  Shop.run({ records: 1 }, async (shop) => {
    const { options } = shop.app();
    const real = options.runtime.compute;
    let failures = 0;
    const compress = (...args) =>
      failures++ < 2 ? Promise.reject(new Error("the file is missing")) : real.compress(...args);
    const compute = { codecs: real.codecs, crc32c: real.crc32c.bind(real), compress };
    const client = new Millrace({ ...options, runtime: { ...options.runtime, compute } });
    const sent = client
      .producer({ compression: "zstd" })
      .send({ topic: "invoices", value: "paid" });
    expect(await sent).toMatchObject({ offset: 0 });
    expect(failures).toBeGreaterThan(2);
  }));
