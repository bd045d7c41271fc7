// What holds across the steps of a login, and across logins: passwords that change meanwhile, and guesses.

import { ScramLogin } from "@millrace/client-core";
import { describe, expect, it } from "vitest";
import { type RunningBroker, World } from "../testing/simulated-broker.js";
import { changePassword, createUsers, PASSWORD } from "../testing/users.js";
import type { User } from "./login.js";
import { Logins, type Visitor } from "./logins.js";

const SCRAM = "SCRAM-SHA-256";
const visitor: Visitor = { remoteAddress: "1.2.3.4:5" };

interface Scene {
  readonly world: World;
  readonly running: RunningBroker;
  readonly logins: Logins;
  /** @param beforeProof runs between the broker's challenge and the client's proof */
  logIn(
    username: string,
    more?: { password?: string; from?: Visitor; beforeProof?: () => Promise<void> },
  ): Promise<User | undefined>;
}

const loginsOf = (
  { clientRuntime }: World,
  { controller }: RunningBroker,
  compute = clientRuntime.compute,
): Logins =>
  new Logins({
    runtime: { ...clientRuntime, compute },
    controller,
    freshMetadata: { whenCurrent: () => Promise.resolve() },
    figures: { failedLogins: 0 },
  });

/** With the user alice. */
const run = (body: (scene: Scene) => Promise<void>): Promise<void> =>
  World.run(async ({ world, running }) => {
    await createUsers(world, running, { names: ["alice"] });
    const logins = loginsOf(world, running);
    await body({
      world,
      running,
      logins,
      async logIn(username, { beforeProof, from = visitor, password = PASSWORD } = {}) {
        const login = logins.begin(from, [SCRAM]);
        let user: User | undefined;
        let count = 0;
        await new ScramLogin({ username, password }, world.clientRuntime).run(
          async (mechanism, message) => {
            count += 1;
            if (count === 2) {
              await beforeProof?.();
            }
            const step = await login.step(mechanism, message);
            user = step.user;
            return { authBytes: step.authBytes, sessionLifetimeMs: 0 };
          },
          { mechanisms: [SCRAM], security: undefined, isPrivate: true },
        );
        return user;
      },
    });
  });

const plain = (name: string, password: string): Uint8Array =>
  new TextEncoder().encode(`\0${name}\0${password}`);

describe("a password that changes during a login", () => {
  it("is not accepted any more, by SCRAM", () =>
    run(async ({ logIn, running, world }) => {
      const beforeProof = () => changePassword(world, running, "alice", "another-password");
      await expect(logIn("alice", { beforeProof })).rejects.toThrow("wrong user name or password");
      expect(await logIn("alice", { password: "another-password" })).toMatchObject({
        name: "alice",
      });
    }));

  it("is not accepted any more, by PLAIN", () =>
    run(async ({ logins, running, world }) => {
      let derive = (): void => {};
      const isAsked = new Promise<void>((resolve) => {
        derive = resolve;
      });
      const { compute } = world.clientRuntime;
      const pbkdf2Sha256: typeof compute.pbkdf2Sha256 = async (...all) => {
        await isAsked;
        return compute.pbkdf2Sha256(...all);
      };
      const slow = loginsOf(world, running, {
        ...compute,
        hmacSha256: (key, data) => compute.hmacSha256(key, data),
        sha256: (data) => compute.sha256(data),
        pbkdf2Sha256,
      });
      const late = slow.byPassword(plain("alice", PASSWORD), visitor);
      const refused = expect(late).rejects.toThrow("wrong user name or password");
      await changePassword(world, running, "alice", "another-password");
      derive();
      await refused;
      const user = await logins.byPassword(plain("alice", "another-password"), visitor);
      expect(user.name).toBe("alice");
    }));
});

const expectTenTries = (outcomes: readonly string[]): void => {
  expect(outcomes.filter((outcome) => outcome.includes("wrong user name"))).toHaveLength(10);
  expect(outcomes.filter((outcome) => outcome.includes("too many failed"))).toHaveLength(40);
};

describe("guessing", () => {
  it("gets no more tries by beginning them all at once", () =>
    run(async ({ logIn }) => {
      let proveAll = (): void => {};
      const areAllBegun = new Promise<void>((resolve) => {
        proveAll = resolve;
      });
      let begunCount = 0;
      const beforeProof = (): Promise<void> => {
        begunCount += 1;
        if (begunCount === 50) {
          proveAll();
        }
        return areAllBegun;
      };
      const guesses = Array.from({ length: 50 }, (_, index) =>
        logIn("alice", { password: index < 49 ? `guess-${index}` : PASSWORD, beforeProof }).then(
          () => "let in",
          (error: Error) => error.message,
        ),
      );
      expectTenTries(await Promise.all(guesses));
    }));

  it("gets no more tries by PLAIN, either", () =>
    run(async ({ logins }) => {
      const guesses = Array.from({ length: 50 }, (_, index) =>
        logins.byPassword(plain("alice", index < 49 ? `guess-${index}` : PASSWORD), visitor).then(
          () => "let in",
          (error: Error) => error.message,
        ),
      );
      expectTenTries(await Promise.all(guesses));
    }));
});
