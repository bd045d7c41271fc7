import { MillraceError } from "@millrace/protocol";
import { describe, expect, it } from "vitest";
import { AdminScript } from "../test-support/scripted-cluster.js";

describe("who decides", () => {
  const voter = (nodeId: number, flushedOffset: number) => ({ nodeId, flushedOffset, silentMs: 0 });
  const answer = { controllerId: 2, term: 7, metadataVersion: 3 };

  it("is asked again at the controller, which alone knows how far the voters are", async () => {
    const cluster = new AdminScript(
      () => ({ ...answer, endOffset: -1, voters: [voter(1, -1), voter(2, -1)] }),
      () => ({ ...answer, endOffset: 42, voters: [voter(1, 40), voter(2, 42)] }),
    );
    const { endOffset, voters } = await cluster.admin.quorum.describe();
    expect([endOffset, voters[0]?.flushedOffset]).toEqual([42, 40]);
    expect(cluster.asked.map(({ target }) => target)).toEqual(["any", { nodeId: 2 }]);
  });

  it("is named as older if it does not know the newest version", async () => {
    const described = () => ({ ...answer, endOffset: 42, voters: [voter(2, 42)] });
    const refuse = () => {
      throw new MillraceError("UNSUPPORTED_VERSION");
    };
    const cluster = new AdminScript(refuse, described, described);
    expect(await cluster.admin.quorum.upgrade()).toEqual({ from: 3, to: 3, olderBrokers: [2] });
  });

  it("is changed, and upgraded", async () => {
    const upgrade = { from: 2, to: 3, olderBrokers: [] };
    const cluster = new AdminScript(
      () => ({}),
      () => upgrade,
    );
    await cluster.admin.quorum.alterVoters([0, 1, 3]);
    expect(await cluster.admin.quorum.upgrade({ validateOnly: true })).toEqual(upgrade);
    expect(cluster.asked.map(({ body }) => [body.voters, body.validateOnly])).toEqual([
      [[0, 1, 3], undefined],
      [undefined, true],
    ]);
  });
});
