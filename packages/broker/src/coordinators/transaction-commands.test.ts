// Released brokers write and read these commands as plain CBOR, without a schema.

import { decodeCbor, encodeCbor } from "@millrace/protocol";
import { expect, it } from "vitest";
import { decodeChecked } from "../nodes/command-codec.js";
import { type TransactionRequest, transactionCommands } from "./transaction-commands.js";

const topicId = "0b8f6a52-6f0e-4a55-9d5e-3c1d2a7b9e10";
const name = { producerId: 2 ** 40, epoch: 3 };
const owner = "alice";
const kafka = { owner, transactionalId: "t" };
const partitions = [{ topicId, partitions: [0, 2] }];
const entry = { topicId, partition: 0, epoch: -1, offset: 2 ** 33, leaderEpoch: -1 };
const offsets = {
  groupId: "g",
  memberId: null,
  partitions: [
    { ...entry, metadata: null, progress: null },
    { ...entry, metadata: "m", progress: new Uint8Array([1, 2]) },
  ],
};
const takeOver = { kind: "takeOver", ...kafka, newId: 7, clientId: "c" };

it.each([
  [{ kind: "register", producerId: 7, timeoutMs: 5, owner, clientId: null }, name, null],
  [{ ...takeOver, former: null, timeoutMs: -1 }, name, null],
  [{ ...takeOver, former: name, timeoutMs: null }, name, null],
  [{ kind: "join", ...name, owner, partitions }, undefined, null],
  [{ kind: "join", ...name, ...kafka, partitions, isAnnounced: true }, undefined, null],
  [{ kind: "end", ...name, owner, isCommit: true }, { nextEpoch: 4 }, offsets],
  [
    { kind: "end", ...name, ...kafka, isCommit: false, keepsEpoch: true },
    { nextEpoch: null },
    null,
  ],
  [{ kind: "abort", ...name }, undefined, null],
  [{ kind: "disconnected", producerIds: [7] }, undefined, null],
])("exchanges %j with released brokers in both directions", (command, answer, commit) => {
  const request = { producerId: 7, command, offsets: commit } as TransactionRequest;
  expect(decodeCbor(encodeCbor(request, transactionCommands.request))).toEqual(request);
  expect(decodeChecked(encodeCbor(request), transactionCommands.request)).toMatchObject(request);

  const response = transactionCommands.response(request);
  expect(decodeCbor(encodeCbor({ answer }, response))).toEqual({ answer });
  expect(decodeChecked(encodeCbor({ answer }), response)).toEqual({ answer });
});

it.each([
  [{ kind: "marked", producerId: 7, decidedAt: 0 }, "command/kind"],
  [{ kind: "join", ...name, owner, partitions: [{ topicId }] }, "command/partitions/0/partitions"],
  [null, "command"],
])("refuses %j and names the field", (command, path) => {
  const bytes = encodeCbor({ producerId: 7, command, offsets: null });
  expect(() => decodeChecked(bytes, transactionCommands.request)).toThrow(
    expect.objectContaining({
      code: "INVALID_REQUEST",
      details: expect.objectContaining({ path }),
    }),
  );
});
