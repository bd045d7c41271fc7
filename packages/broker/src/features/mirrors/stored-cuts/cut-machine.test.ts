import { readFileSync } from "node:fs";
import { expect, it } from "vitest";
import { cutMachine, PART_BYTES_MAX } from "./cut-machine.js";

function scene() {
  const tables = cutMachine.create({ map: () => new Map() });
  const decide = (isWrite: boolean, revision: number, cut = null) =>
    cutMachine.decide(tables, { name: "m", isWrite, entry: { revision, cut } });
  const apply = (records) => {
    for (const { key, value } of records.map(cutMachine.codec.encode)) {
      cutMachine.apply(tables, cutMachine.codec.decode(key, value));
    }
  };
  const write = (revision: number, cut) => decide(true, revision, cut);
  return { apply, read: (revision = -1) => decide(false, revision).answer, tables, write };
}

const large = (byte: number) => new Uint8Array(PART_BYTES_MAX + 1).fill(byte);

it("refuses a write from an earlier revision, and sends no cut to a current reader", () => {
  const { apply, read, write } = scene();
  apply(write(0, Uint8Array.of(1)).records);
  expect(write(0, Uint8Array.of(2)).error).toBe("INVALID_UPDATE_VERSION");
  expect(read()).toEqual({ revision: 1, cut: Uint8Array.of(1) });
  expect(read(1)).toEqual({ revision: 1, cut: null });
});

it("has one whole cut wherever the write of a divided one breaks off", () => {
  const { apply, read, tables, write } = scene();
  apply(write(0, large(1)).records);
  const seen = write(1, large(2)).records.map((record) => {
    apply([record]);
    const { cut, revision } = read();
    expect(Buffer.compare(cut, large(revision))).toBe(0);
    return revision;
  });
  expect(seen).toEqual([1, 1, 2, 2, 2]);
  apply(write(2, null).records);
  expect(tables.parts.size).toBe(0);
});

it("reads and writes the vector of a cut in parts", () => {
  const file = new URL("../../../../../protocol/vectors/parked-jobs.json", import.meta.url);
  const { bytes, mirror, records, revision } = JSON.parse(readFileSync(file, "utf8")).cut;
  const bytesOf = (hex) => hex && new Uint8Array(Buffer.from(hex, "hex"));
  const hexOf = (data) => data && Buffer.from(data).toString("hex");
  const { tables } = scene();
  for (const { key, value } of records) {
    const change = cutMachine.codec.decode(bytesOf(key), bytesOf(value));
    const written = cutMachine.codec.encode(change);
    expect([hexOf(written.key), hexOf(written.value)]).toEqual([key, value]);
    cutMachine.apply(tables, change);
  }
  const read = { name: mirror, isWrite: false, entry: { revision: 0, cut: null } };
  expect(cutMachine.decide(tables, read).answer).toEqual({ revision, cut: bytesOf(bytes) });
});
