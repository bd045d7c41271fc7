// Users of a simulated broker, and how tests log in as one of them, in both protocols.

import { ScramLogin, scramKeys, toBase64 } from "@millrace/client-core";
import type { PasswordVerifier } from "@millrace/controller";
import type { Compute } from "@millrace/runtime";
import type { KafkaClient } from "./kafka-client.js";
import type { RunningBroker, World } from "./simulated-broker.js";
import type { WireClient } from "./wire-client.js";

export const PASSWORD = "correct-horse-battery";
const MECHANISM = "SCRAM-SHA-256";

/** @param areFirst they may do everything, and ACLs are enforced from now on */
export async function createUsers(
  { clientRuntime: { compute } }: World,
  { controller }: RunningBroker,
  { areFirst = false, names }: { readonly areFirst?: boolean; readonly names: readonly string[] },
): Promise<void> {
  const verifier = await verifierOf(compute, PASSWORD);
  const users = names.map((name) => ({ name, change: "create" as const, verifier }));
  await controller.submit("alterUsers", { users, areFirst });
}

export async function changePassword(
  { clientRuntime: { compute } }: World,
  { controller }: RunningBroker,
  name: string,
  password: string,
): Promise<void> {
  const verifier = await verifierOf(compute, password);
  await controller.submit("alterUsers", { users: [{ name, change: "setPassword", verifier }] });
}

export async function verifierOf(compute: Compute, password: string): Promise<PasswordVerifier> {
  const salting = { salt: new Uint8Array(16).fill(1), iterations: 4_096 };
  const { serverKey, storedKey } = await scramKeys(compute, password, salting);
  return {
    salt: toBase64(salting.salt),
    iterations: salting.iterations,
    storedKey: toBase64(storedKey),
    serverKey: toBase64(serverKey),
  };
}

export async function logIn(
  world: World,
  client: WireClient,
  username: string,
  password = PASSWORD,
): Promise<void> {
  await new ScramLogin({ username, password }, world.clientRuntime).run(
    async (mechanism, authBytes) => {
      const answer = await client.request("authenticate", { mechanism, authBytes });
      if (answer.error !== "NONE") {
        throw new Error(`${answer.error}: ${answer.message}`);
      }
      return answer.body;
    },
    { mechanisms: [MECHANISM], security: undefined, isPrivate: true },
  );
}

export async function logInByKafka(
  world: World,
  client: KafkaClient,
  username: string,
  password = PASSWORD,
): Promise<void> {
  await client.request("saslHandshake", { mechanism: MECHANISM });
  await new ScramLogin({ username, password }, world.clientRuntime).run(
    async (_, authBytes) => {
      const answer = await client.request("saslAuthenticate", { authBytes });
      if (answer.errorCode !== 0) {
        throw new Error(answer.errorMessage ?? "");
      }
      return { authBytes: answer.authBytes, sessionLifetimeMs: 0 };
    },
    { mechanisms: [MECHANISM], security: undefined, isPrivate: true },
  );
}
