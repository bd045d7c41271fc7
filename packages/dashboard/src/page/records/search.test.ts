import type { ConsumerRecord } from "millrace";
import { expect, test } from "vitest";
import { jsonKeyMatcherOf, keyMatcherOf, matcherOf } from "./search.js";

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);
const value =
  '{"status":"failed","total":120.5,"customer":{"city":"New York"},"items":[{"sku":"A1"}]}';
const record = {
  partition: 2,
  offset: 1041,
  key: bytes("order-42"),
  value: bytes(value),
  headers: [{ key: "trace.id", value: bytes("abc") }],
  text: () => value,
  keyText: () => "order-42",
} as unknown as ConsumerRecord;

test.each([
  "",
  "FAILED",
  "york order-42",
  '"new york"',
  "status=failed",
  "total>100",
  "total>=120.5 total<121",
  "value.total>100",
  'customer.city="New York"',
  "items.0.sku=A1",
  "items[0].sku=A1",
  "key=order-42",
  "offset>1000 partition=2",
  "header.trace.id=abc",
  "status!=ok",
  "abc",
])("finds the record by %j", (search) => {
  expect(matcherOf(search)(record)).toBe(true);
});

test.each([
  "missing",
  "status=ok",
  "total>1000",
  "total<99",
  "nothing=1",
  "nothing!=1",
  "constructor!=1",
  "failed missing",
  "key=order",
])("does not find it by %j", (search) => {
  expect(matcherOf(search)(record)).toBe(false);
});

const withValue = (content: string | number[]) =>
  ({
    ...record,
    value: typeof content === "string" ? bytes(content) : new Uint8Array(content),
  }) as ConsumerRecord;

test.each<[string | number[], string, boolean]>([
  ['{"id":9007199254740993}', "id=9007199254740993", true],
  ['{"id":9007199254740993}', "id=9007199254740992", false],
  ['{"id":9007199254740993}', "id>9007199254740992", true],
  ['{"id":"9007199254740993"}', "id>9007199254740992", true],
  ['{"id":-9007199254740993}', "id<-9007199254740992", true],
  ['{"price":19.90}', "price=19.90", true],
  ['{"price":19.90}', "price = 19.9", true],
  ['{"price":19.90}', "price==1.99e1", true],
  ['{"price":0.10000000000000001}', "price=0.1", false],
  ['{"n":-0.0}', "n=0", true],
  ['{"n":0.05}', "n<0.5 n>0 n>-1", true],
  ['{"zip":"01234"}', "zip=1234", false],
  ['{"discount":null}', "discount>50", false],
  ['{"discount":"none"}', "discount>50", false],
  ['{"discount":[1]}', "discount>50", false],
  ['{"id":5}', "id>49,990", false],
  ['{"id":50000}', "id>49,990", true],
  ['{"id":5}', "id<abc", false],
  ['{"day":"2026-03-01"}', "day>2026 day<2026-04", true],
  ['{"größe":42,"città":"Roma","価格":1}', "größe=42 città=Roma 価格=1", true],
  ['{"gr\\u00f6\\u00dfe":42,"city":"K\\u00f6ln"}', "größe=42 köln", true],
  ['{"@type":"a","$id":1,"first name":"Ada"}', '@type=a $id=1 "first name"=Ada', true],
  ['{"http.status":500,"a":{"b c":1}}', 'http.status>=500 a."b c"=1', true],
  ['{"key":"k","value":7,"offset":3}', "key=k value=7 offset=3", true],
  ['{"a":1,"a":2}', "a=1 a=2", true],
  ['[{"a":[1,[2,3]]},{"a":null}]', "[0].a[1][1]=3 0.a.1=[2,3] 1.a=null", true],
  ['{"say":"a \\"b\\""}', 'say="a \\"b\\""', true],
  ["level=error url=/a?b=c", "level=error /a?b=c", true],
  // The CBOR of {"id": 9007199254740993}.
  [[0xa1, 0x62, 0x69, 0x64, 0x1b, 0, 0x20, 0, 0, 0, 0, 0, 1], "id=9007199254740993", true],
  [[0x00, 0xff], "0x00ff", true],
])("in %j the search %j gives %j", (content, search, isFound) => {
  expect(matcherOf(search)(withValue(content))).toBe(isFound);
});

test("a binary key is found as the table shows it", () => {
  const binary = { ...record, key: new Uint8Array([0, 255]) } as ConsumerRecord;
  expect(keyMatcherOf("0x00ff")(binary)).toBe(true);
  expect(keyMatcherOf("00ff")(binary)).toBe(false);
  expect(keyMatcherOf("order-4")(record)).toBe(false);
});

test.each([
  ['{"amount":"100.10"}', "amount=100.1", true],
  ['{"amount":"100.10"}', 'amount="100.1"', false],
  ['{"code":"007"}', "code=7", false],
  ['{"at":1767312000000}', "at>2026-01-01", true],
  ['{"at":1767312000000000}', "at<2026-01-03", true],
  ['{"at":1767312000}', "at=2026-01-02", true],
  ['{"at":1767312000000}', "at=2026-01-01", false],
  ['{"day":20455}', "day=2026-01-02", true],
  ['{"at":"2026-01-01T01:00:00+02:00"}', "at<2026-01-01", true],
])("compares %s with %s by its meaning", (json, search, isMatch) => {
  expect(matcherOf(search, true)({ ...record, value: bytes(json) })).toBe(isMatch);
});

test.each([
  ['{"id":1,"shop":"a"}', '{"shop": "a", "id": 1}', true],
  ['"abc"', "abc", true],
  ['{"id":9007199254740993}', '{"id": 9007199254740992}', false],
])("compares the registered key %s with %s", (stored, typed, isMatch) => {
  expect(jsonKeyMatcherOf(typed)({ ...record, key: bytes(stored) })).toBe(isMatch);
});
