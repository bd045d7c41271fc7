import { createSimRuntime } from "@millrace/simulation";
import { expect, it } from "vitest";
import { writeFully } from "../files/files.js";
import {
  encodeJournalFrame,
  encodeJournalHeader,
  journalEntryBytes,
} from "../journal/commit-journal-format.js";
import { dumpCommitJournal } from "./dump-journal.js";

const PATH = "/commit-journal-0";

it("lists the entries of each frame, and continues after a damaged one", () => {
  const { simulation, runtime } = createSimRuntime();
  const { compute, fileSystem } = runtime;
  const place = { baseOffset: 40, position: 700, sizeBytes: 300 };
  const extent = { kind: "extent", name: "events-0", chunks: [new Uint8Array(300)], ...place };
  const header = encodeJournalHeader({ salt: 77, generation: 3 }, compute);
  const frames = [{ kind: "forget", name: "orders-1" }, extent, extent].map((entry) =>
    encodeJournalFrame([entry], journalEntryBytes(entry), { salt: 77, compute }),
  );
  frames[1][100] = 0xff;
  return simulation.run(async () => {
    expect(await dumpCommitJournal(fileSystem, PATH, compute)).toBeUndefined();
    await writeFully(await fileSystem.open(PATH, "createNew"), [header, ...frames], 0);

    const journal = await dumpCommitJournal(fileSystem, PATH, compute);
    expect(journal.generation).toBe(3);
    expect(journal.frames.map(({ entries, problem }) => [entries, problem])).toEqual([
      [[{ kind: "forget", log: "orders-1" }], undefined],
      [[], expect.stringContaining("damaged")],
      [[{ kind: "extent", log: "events-0", ...place }], undefined],
    ]);
    expect(journal.frames[0]).toMatchObject({
      position: header.length,
      sizeBytes: frames[0].length,
    });
  });
});
