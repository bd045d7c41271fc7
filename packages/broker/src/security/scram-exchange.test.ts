import { createHash, createHmac, pbkdf2Sync } from "node:crypto";
import { ScramLogin, scramKeys, textBytes, toBase64 } from "@millrace/client-core";
import type { Random } from "@millrace/runtime";
import { Simulation } from "@millrace/simulation";
import { describe, expect, it } from "vitest";
import { ScramExchange, type Verifier } from "./scram-exchange.js";

const { compute } = new Simulation({ seed: 1 }).node("any").runtime();
const text = (bytes: Uint8Array | undefined): string => Buffer.from(bytes ?? []).toString();

/** RFC 7677, section 3. */
const rfc = {
  password: "pencil",
  salt: "W22ZaJ0SNY7soEsUEjb6gQ==",
  clientNonce: "rOprNGfwEbeRWgbNEkqO",
  serverNonce: "%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0",
  proof: "dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ=",
  signature: "6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=",
};

async function verifier(password = rfc.password): Promise<Verifier> {
  const iterations = 4_096;
  const salting = { salt: Buffer.from(rfc.salt, "base64"), iterations };
  const { serverKey, storedKey } = await scramKeys(compute, password, salting);
  const keys = { storedKey: toBase64(storedKey), serverKey: toBase64(serverKey) };
  return { salt: rfc.salt, iterations, ...keys };
}

const known = await verifier();
const exchange = (nonce = rfc.serverNonce): ScramExchange =>
  new ScramExchange({ compute, nonce, verifierOf: () => known });

const first = `n,,n=user,r=${rfc.clientNonce}`;
const both = rfc.clientNonce + rfc.serverNonce;
const last = `c=biws,r=${both},p=${rfc.proof}`;

describe("the broker's side of SCRAM-SHA-256", () => {
  it("says what the example of RFC 7677 says", async () => {
    const broker = exchange();
    const { challenge, username } = broker.first(textBytes(first));
    expect(username).toBe("user");
    expect(text(challenge)).toBe(`r=${both},s=${rfc.salt},i=4096`);
    expect(text(broker.last(textBytes(last)))).toBe(`v=${rfc.signature}`);
  });

  it("refuses a first message that is malformed, or asks for more than there is", async () => {
    const refused = {
      "no header": `n=user,r=${rfc.clientNonce}`,
      "channel binding": `p=tls-exporter,,n=user,r=${rfc.clientNonce}`,
      "another's identity (CVE-2017-12610)": `n,a=admin,n=user,r=${rfc.clientNonce}`,
      "a mandatory extension": `n,,m=x,n=user,r=${rfc.clientNonce}`,
      "no name": `n,,n=,r=${rfc.clientNonce}`,
      "no nonce": "n,,n=user",
      "an empty nonce": "n,,n=user,r=",
      "a short nonce": "n,,n=user,r=abc",
      "a nonce with a space": "n,,n=user,r=abcdefgh ijkl",
      "a long nonce": `n,,n=user,r=${"x".repeat(300)}`,
      "a line feed": `n,,n=user\n,r=${rfc.clientNonce}\n`,
      "a last message": last,
      nothing: "",
      "a NUL": "\0user\0pencil",
      "a name and a nonce in the other order": `n,,r=${rfc.clientNonce},n=user`,
      "two names": `n,,n=user,n=admin,r=${rfc.clientNonce}`,
      "a comma in the name": `n,,n=us,er,r=${rfc.clientNonce}`,
      "another escape than =2C and =3D": `n,,n=us=65r,r=${rfc.clientNonce}`,
      "an equals sign at the name's end": `n,,n=user=,r=${rfc.clientNonce}`,
      "a cut name": "n,,n=us",
      "a nonce in letters that are not ASCII": "n,,n=user,r=\u0430bcdefghijkl",
    };
    for (const [what, message] of Object.entries(refused)) {
      const broker = exchange();
      expect(() => broker.first(textBytes(message)), what).toThrow("malformed or unexpected");
    }
  });

  it("refuses a last message of another login, and whatever was changed in it", async () => {
    const malformed = {
      "the client's nonce alone": `c=biws,r=${rfc.clientNonce},p=${rfc.proof}`,
      "another nonce (CVE-2024-56128)": `c=biws,r=${both}x,p=${rfc.proof}`,
      "no nonce": `c=biws,p=${rfc.proof}`,
      "another header": `c=eSws,r=${both},p=${rfc.proof}`,
      "no header": `r=${both},p=${rfc.proof}`,
      "no proof": `c=biws,r=${both}`,
      "an empty proof": `c=biws,r=${both},p=`,
      "a short proof": `c=biws,r=${both},p=AAAA`,
      "a long proof": `c=biws,r=${both},p=${toBase64(new Uint8Array(64))}`,
      "a proof that is no base64": `c=biws,r=${both},p==AAA`,
      "the first message": first,
      nothing: "",
      "the header of a channel binding": `c=cD10bHMtZXhwb3J0ZXIsLA==,r=${both},p=${rfc.proof}`,
      "a nonce and a header in the other order": `r=${both},c=biws,p=${rfc.proof}`,
      "a proof that is not the last": `c=biws,p=${rfc.proof},r=${both}`,
      "a cut nonce": `c=biws,r=${both.slice(0, -1)},p=${rfc.proof}`,
      "a cut proof": last.slice(0, -4),
      "a line feed at the end": `${last}\n`,
    };
    for (const [what, message] of Object.entries(malformed)) {
      const broker = exchange();
      broker.first(textBytes(first));
      expect(() => broker.last(textBytes(message)), what).toThrow("malformed or unexpected");
    }
    const wrong = {
      zeros: toBase64(new Uint8Array(32)),
      "two right ones": `${rfc.proof},p=${rfc.proof}`,
      "the broker's own signature": rfc.signature,
      "a bit less": toBase64(flipped(Buffer.from(rfc.proof, "base64"))),
      "the stored key": known.storedKey,
    };
    for (const [what, proof] of Object.entries(wrong)) {
      const broker = exchange();
      broker.first(textBytes(first));
      expect(broker.last(textBytes(`c=biws,r=${both},p=${proof}`)), what).toBeUndefined();
    }
    const early = exchange();
    expect(() => early.last(textBytes(last))).toThrow("malformed or unexpected");
  });

  it("refuses a whole login that is repeated: its own nonce is new each time", () => {
    const again = exchange("another-nonce-of-the-broker");
    again.first(textBytes(first));
    expect(() => again.last(textBytes(last))).toThrow("malformed or unexpected");
  });

  it("takes no name for another that looks like it", () => {
    const names = [
      "\uff55\uff53\uff45\uff52",
      "us\u0435r",
      "user\u200b",
      "us\u00ader",
      "USER",
      " user",
    ];
    const understood = names.map(
      (name) => exchange().first(textBytes(`n,,n=${name},r=${rfc.clientNonce}`)).username,
    );
    expect(understood).toEqual(names);
  });
});

const flipped = (bytes: Uint8Array): Uint8Array =>
  bytes.map((byte, at) => (at === 31 ? byte ^ 1 : byte));

describe("the client's side", () => {
  const random = { fill: (target: Uint8Array) => target.fill(7) } as unknown as Random;
  const peer = { mechanisms: ["SCRAM-SHA-256"], security: undefined, isPrivate: true };

  /** Answers as a broker would, but for what `change` makes of it. */
  async function login(
    password: string,
    change: (answer: string, step: number) => string = String,
  ) {
    const broker = exchange();
    let step = 0;
    const client = new ScramLogin({ username: "user", password }, { compute, random });
    await client.run(async (_, bytes) => {
      step += 1;
      const answer = step === 1 ? broker.first(bytes).challenge : broker.last(bytes);
      if (answer === undefined) {
        throw new Error("wrong password");
      }
      return { authBytes: textBytes(change(text(answer), step)), sessionLifetimeMs: 0 };
    }, peer);
  }

  it("proves the password, and checks that the broker knows it", async () => {
    await login("pencil");
    await expect(login("pencils")).rejects.toThrow("wrong password");
    await expect(login("")).rejects.toThrow("wrong password");
  });

  it("believes no impostor that answers in the broker's place", async () => {
    const lies: Readonly<Record<string, (answer: string, step: number) => string>> = {
      "another nonce": (answer, step) => (step === 1 ? answer.replace("r=", "r=x") : answer),
      "its own nonce only": (answer, step) =>
        step === 1
          ? answer.replace(/r=[^,]*/, `r=${toBase64(new Uint8Array(24).fill(7))}`)
          : answer,
      "one iteration": (answer, step) => (step === 1 ? answer.replace("i=4096", "i=1") : answer),
      "a billion iterations": (answer, step) =>
        step === 1 ? answer.replace("i=4096", "i=1000000000") : answer,
      "no salt": (answer, step) => (step === 1 ? answer.replace(/s=[^,]*/, "s=") : answer),
      "no signature": (answer, step) => (step === 2 ? "" : answer),
      "an empty signature": (answer, step) => (step === 2 ? "v=" : answer),
      "another signature": (answer, step) => (step === 2 ? `v=${rfc.proof}` : answer),
      "an error": (answer, step) => (step === 2 ? "e=other-error" : answer),
    };
    for (const [what, change] of Object.entries(lies)) {
      await expect(login("pencil", change), what).rejects.toMatchObject({
        code: "SASL_AUTHENTICATION_FAILED",
      });
    }
  });

  it("makes the same keys as another implementation", async () => {
    const salt = Buffer.from(rfc.salt, "base64");
    const salted = pbkdf2Sync("pencil", salt, 5_000, 32, "sha256");
    const clientKey = createHmac("sha256", salted).update("Client Key").digest();
    const keys = await scramKeys(compute, "pencil", { salt, iterations: 5_000 });
    expect(toBase64(keys.storedKey)).toBe(createHash("sha256").update(clientKey).digest("base64"));
  });
});
