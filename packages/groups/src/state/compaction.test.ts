// A log may be compacted while it is loaded: then some records are missing that newer ones of their keys replace, and others
// are still there. In between, two members may seem to have one partition. In the end the state is the same.

import { Store } from "@millrace/coordinator";
import { batchHeaders, decodeRecords, RECORD_BATCH_HEADER_BYTES } from "@millrace/protocol";
import * as fc from "fast-check";
import { expect, it } from "vitest";
import { createGroupMachine } from "../group-machine.js";
import { brokerWith } from "../test-support/model-broker.js";
import { converge, TestMember } from "../test-support/test-member.js";
import type { GroupState } from "./group-state.js";

interface Written {
  readonly key: Uint8Array | null;
  readonly value: Uint8Array | null;
  readonly timestamp: number;
}

/** What a group writes in its life: members come, share, commit and leave. */
async function recordsOfALife(): Promise<readonly Written[]> {
  const broker = await brokerWith({ a: 5 });
  const members = ["x", "y", "z"].map((id) => new TestMember(broker, id));
  for (const [index, member] of members.entries()) {
    await converge(...members.slice(0, index + 1));
    await member.commit([...member.has.keys()][0] ?? "", index);
  }
  await members[0]?.leave();
  await converge(...members.slice(1));
  await members[1]?.commit("a0", 7);
  await members[2]?.leave();
  await converge(...members.slice(1, 2));
  const records: Written[] = [];
  for await (const bytes of broker.log.read(0)) {
    for (const { position, header } of batchHeaders(bytes)) {
      const payload = bytes.subarray(
        position + RECORD_BATCH_HEADER_BYTES,
        position + header.sizeBytes,
      );
      records.push(...decodeRecords(header, payload));
    }
  }
  return records;
}

function load(records: readonly Written[]): unknown {
  const machine = createGroupMachine();
  const state: GroupState = machine.create(new Store());
  for (const { key, value, timestamp: timestampMs } of records) {
    const record = machine.codec.decode(key, value);
    if (record !== undefined) {
      machine.apply(state, record, { offset: 0, timestampMs, producerId: -1, producerEpoch: -1 });
    }
  }
  const sorted = (map: Iterable<readonly [string | number, unknown]> | undefined): unknown =>
    [...(map ?? [])].sort(([a], [b]) => (a < b ? -1 : 1));
  const group = state.groups.get("g");
  return {
    epoch: group?.epoch,
    members: sorted(group?.members),
    targets: sorted(group?.targets),
    holdings: sorted(group?.holdings),
    offsets: sorted([...(group?.offsets ?? [])].map(([id, topic]) => [id, sorted(topic)])),
    usage: state.usage.get("bytes"),
  };
}

it("gives the same state whichever records compaction has removed already", async () => {
  const records = await recordsOfALife();
  const keys = records.map(({ key }) => String(key));
  const isLast = (index: number): boolean => keys.lastIndexOf(keys[index] ?? "") === index;
  const whole = load(records);
  expect(records.length).toBeGreaterThan(30);
  await fc.assert(
    fc.property(
      fc.iterator(fc.boolean(), { minLength: Number.POSITIVE_INFINITY }),
      (isStillThere) => {
        const left = records.filter(
          (_, index) => isLast(index) || isStillThere.next().value === true,
        );
        expect(load(left)).toEqual(whole);
      },
    ),
    { numRuns: 300 },
  );
});
