import { Simulation } from "@millrace/simulation";
import { describe, expect, it } from "vitest";
import {
  BOUND_SECRET_MECHANISM,
  CLUSTER_SECRET_MECHANISM,
  ClusterSecret,
  mechanismAmong,
  mechanismFor,
} from "./cluster-secret.js";

const runtime = new Simulation({ seed: 1 }).node("any").runtime();
const secretOf = (text = "correct horse battery"): ClusterSecret =>
  new ClusterSecret(text.replaceAll(" ", "-"), runtime);

/** The accepting side as the dialing one sees it. */
function answering(secret: ClusterSecret): (authBytes: Uint8Array) => Promise<Uint8Array> {
  let proof: ReturnType<ClusterSecret["accept"]> | undefined;
  return async (authBytes) => {
    if (proof === undefined) {
      proof = secret.accept(authBytes);
      return proof.nonce;
    }
    return proof.answer(authBytes);
  };
}

describe("the cluster's secret", () => {
  it("is proved between two nodes that have it, and never sent", async () => {
    const sent: Uint8Array[] = [];
    const answer = answering(secretOf());
    await secretOf()
      .dial()
      .run(async (authBytes) => {
        const back = await answer(authBytes);
        sent.push(authBytes, back);
        return back;
      });
    expect(sent.map(({ length }) => length)).toEqual([32, 32, 32, 32]);
    expect(new Set(sent.map(String)).size).toBe(4);
    expect(Buffer.concat(sent).includes("horse")).toBe(false);
  });

  it("is proved between the neighbouring steps of a rotation, and then refuses the old one", async () => {
    const [old, next] = ["the old secret of the cluster", "the new secret of the cluster"];
    const steps = [old, `${old}\n${next}`, `${next}\r\n${old}`, next];
    for (const [index, step] of steps.slice(1).entries()) {
      await secretOf(step)
        .dial()
        .run(answering(secretOf(steps[index])));
      await secretOf(steps[index])
        .dial()
        .run(answering(secretOf(step)));
    }
    await expect(
      secretOf(old)
        .dial()
        .run(answering(secretOf(next))),
    ).rejects.toThrow("another secret");
    expect(() => secretOf(`${old}\nshort`)).toThrow(/at least 16 .* number 2 of 2/);
  });

  it("ignores white space between its lines, as a file does around a single secret", () => {
    const [old, next] = ["the-old-cluster-secret", "the-new-cluster-secret"];
    const both = new ClusterSecret(`${old} \r\n \r\n\ufeff${next}`, runtime);
    expect(both.deriveKeys("test")).toEqual(
      [old, next].flatMap((each) => new ClusterSecret(each, runtime).deriveKeys("test")),
    );
  });

  it("lets nobody in who has another", async () => {
    const dial = secretOf("another secret of some length").dial();
    await expect(dial.run(answering(secretOf()))).rejects.toThrow("has another secret");
  });

  it("lets no node trust one that answers without it", async () => {
    const echo = async (authBytes: Uint8Array) => authBytes.map((byte) => byte ^ 1);
    await expect(secretOf().dial().run(echo)).rejects.toThrow("secret");
    const silent = async () => new Uint8Array(0);
    await expect(secretOf().dial().run(silent)).rejects.toThrow("a nonce has 32 bytes, not 0");
  });

  it("cannot be proved by what was heard before", async () => {
    const heard: Uint8Array[] = [];
    const answer = answering(secretOf());
    await secretOf()
      .dial()
      .run((authBytes) => {
        heard.push(authBytes);
        return answer(authBytes);
      });
    const again = answering(secretOf());
    await again(heard[0] as Uint8Array);
    await expect(again(heard[1] as Uint8Array)).rejects.toThrow("has another secret");
  });

  it("cannot be proved to a node by its own words", async () => {
    const victim = secretOf();
    const door = answering(victim);
    // The victim dials an adversary, who sends all it hears to the victim's own door.
    const dial = victim.dial();
    await expect(dial.run(door)).rejects.toThrow("nonce");
    // That is also how a node finds out that an address is its own.
    expect(dial.hasReachedItself).toBe(true);
    // Nor does an accepting side's proof do for a dialing one's.
    const other = victim.accept(new Uint8Array(32));
    expect(() => other.answer(other.nonce)).toThrow("has another secret");
  });

  it.each(["short", "with spaces in between them", "not only ASCII: äöüäöüäöü", ""])(
    "must not be %j",
    (text) => {
      expect(() => new ClusterSecret(text, runtime)).toThrow("openssl rand");
    },
  );
});

describe("the cluster's secret over TLS", () => {
  const bindings = [1, 2].map((byte) => new Uint8Array(32).fill(byte));
  const [binding, another] = bindings;
  const security = { channelBinding: binding, isTrusted: false };

  /** What the accepting side makes of a proof for one binding when its own connection has another. */
  async function prove(dialed: Uint8Array | undefined, accepted: Uint8Array | undefined) {
    let proof: ReturnType<ClusterSecret["accept"]> | undefined;
    const own = accepted && { channelBinding: accepted, isTrusted: false };
    await secretOf()
      .dial(dialed)
      .run(async (authBytes) => {
        if (proof === undefined) {
          proof = secretOf().accept(authBytes, { security: own });
          return proof.nonce;
        }
        return proof.answer(authBytes);
      });
  }

  it("is proved for one connection: what is passed on through another is worth nothing", async () => {
    await prove(binding, binding);
    await expect(prove(binding, another)).rejects.toThrow("has another secret");
    await expect(prove(binding, undefined)).rejects.toThrow("has another secret");
    await expect(prove(undefined, binding)).rejects.toThrow("has another secret");
  });

  it("is proved so wherever both ends can, and without it only to a certificate that is trusted", () => {
    const all = [CLUSTER_SECRET_MECHANISM, BOUND_SECRET_MECHANISM];
    expect(mechanismFor({ security })).toBe(BOUND_SECRET_MECHANISM);
    expect(mechanismFor({})).toBe(CLUSTER_SECRET_MECHANISM);
    expect(mechanismAmong(all, { security })).toBe(BOUND_SECRET_MECHANISM);
    expect(mechanismAmong(all, {})).toBe(CLUSTER_SECRET_MECHANISM);
    // Somebody in between would offer this alone.
    const weaker = [CLUSTER_SECRET_MECHANISM];
    expect(() => mechanismAmong(weaker, { security })).toThrow("not trusted");
    const older = { channelBinding: undefined, isTrusted: false };
    expect(() => mechanismAmong(all, { security: older })).toThrow("not trusted");
    const proxied = { security: { ...security, isTrusted: true } };
    expect(mechanismAmong(weaker, proxied)).toBe(CLUSTER_SECRET_MECHANISM);
  });
});
