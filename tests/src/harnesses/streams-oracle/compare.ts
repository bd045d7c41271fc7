// Compares the results of a case record by record. docs/reference/kafka.md has the reason for
// each allowance.

import { type Case, lineOf } from "./cases.js";
import { runMillrace } from "./millrace.js";

const isStreamJoin = ({ operator }: Case): boolean => ["join", "left-join"].includes(operator);

/** Returns whether each record comes after the end of its join window plus the grace. */
function lateInJoin(testCase: Case): boolean[] {
  const { graceMs, records, sizeMs } = testCase;
  let newest = 0;
  return records.map(({ key, timestamp, value }) => {
    newest = Math.max(newest, timestamp);
    const isJoined = isStreamJoin(testCase) && key !== null && value !== null;
    return isJoined && timestamp + sizeMs + graceMs < newest;
  });
}

/** Kafka Streams joins a late record with what its stores happen to retain, so it gets a null instead. */
export function kafkaInputOf(testCase: Case): string {
  const isLate = lateInJoin(testCase);
  const records = testCase.records.map((record, index) =>
    isLate[index] ? { ...record, value: null } : record,
  );
  return lineOf({ ...testCase, records });
}

/** Returns the results of Kafka Streams for each record, without those that Millrace never has. */
function expectedOf({ operator }: Case, recorded: string): string[][] {
  return recorded
    .split("|")
    .slice(0, -1)
    .map((step) => {
      const results = step.split(" ").filter(Boolean);
      const isReplaced = (result: string): boolean =>
        results.some((other) => other !== result && other.startsWith(result.slice(0, -1)));
      return results.filter(
        (result) =>
          !(operator === "left-join" && result.startsWith("_=")) &&
          !(operator === "session" && result.endsWith(",_") && isReplaced(result)),
      );
    });
}

/** Returns whether a pair's older record is the oldest that a record on time can have as a partner. */
function isAtRetention(testCase: Case, index: number, pair: string): boolean {
  const { graceMs, records, sizeMs } = testCase;
  const newest = Math.max(...records.slice(0, index).map(({ timestamp }) => timestamp));
  const letters = pair.slice(pair.indexOf("=") + 1, pair.indexOf("@"));
  return records.some(
    ({ timestamp, value }) =>
      value !== null && letters.includes(value) && timestamp + 2 * sizeMs + graceMs === newest,
  );
}

const isUnmatched = (result: string): boolean => result.includes("_@");
const withoutUnmatched = (step: readonly string[]): string[] =>
  step.filter((result) => !isUnmatched(result));

/**
 * Returns the wrong reports of "no partner". Their moments differ, and Kafka Streams also has one for
 * a record that finds its partner during the grace.
 */
function wronglyUnmatched(expected: readonly string[], actual: readonly string[]): string[] {
  const hasPartner = (result: string): boolean =>
    withoutUnmatched(actual).some((pair) => pair.startsWith(result.slice(0, result.indexOf("_@"))));
  const [theirs, ours] = [expected.filter(isUnmatched), actual.filter(isUnmatched)];
  return [
    ...ours.filter((result, index) => !theirs.includes(result) || ours.indexOf(result) < index),
    ...theirs.filter((result) => !ours.includes(result) && !hasPartner(result)),
  ];
}

/** Describes the first difference; undefined without one. */
export function differenceIn(testCase: Case, recorded: string): string | undefined {
  const { operator, records, seed } = testCase;
  const report = (problem: string): string => `seed ${seed}, ${problem}\n  ${lineOf(testCase)}`;
  const steps = runMillrace(testCase);
  const expected = expectedOf(testCase, recorded);
  const isLate = lateInJoin(testCase);
  const timely = operator === "left-join" ? withoutUnmatched : (step: readonly string[]) => step;
  for (const [index, step] of steps.entries()) {
    const results = expected[index] ?? ["no recorded result"];
    const isForgotten = (pair: string): boolean =>
      isStreamJoin(testCase) && !results.includes(pair) && isAtRetention(testCase, index, pair);
    const isSame =
      String(timely(step.results).filter((pair) => !isForgotten(pair))) ===
        String(timely(results)) &&
      (!isStreamJoin(testCase) || step.isLate === isLate[index]) &&
      (!step.isDeadLetter || records[index]?.key === null);
    if (!isSame) {
      return report(
        `record ${index}: Kafka Streams has [${results.join(" ")}], Millrace has ${JSON.stringify(step)}`,
      );
    }
  }
  const actual = steps.flatMap(({ results }) => results);
  const wrong = operator === "left-join" ? wronglyUnmatched(expected.flat(), actual) : [];
  return wrong.length === 0 ? undefined : report(`only one of the two has ${wrong.join(" ")}`);
}
