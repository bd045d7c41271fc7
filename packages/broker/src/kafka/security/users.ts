// SCRAM credentials for Kafka's tools (KIP-554). A user exists as long as it has a credential.

import { SCRAM_MECHANISM, textBytes, toBase64 } from "@millrace/client-core";
import {
  type MetadataImage,
  parseVerifier,
  storedVerifier,
  type UserChange,
  userNames,
} from "@millrace/controller";
import type { RequestOf } from "@millrace/kafka-protocol";
import { errorCode, MillraceError } from "@millrace/protocol";
import type { Needs } from "../../broker-services.js";
import { assertNoToken } from "../../handlers/security/authenticate.js";
import { onCluster } from "../../requests/authorization.js";
import { byName } from "../../requests/division.js";
import type { Verifier } from "../../security/scram-exchange.js";
import { SCRAM_SHA_512_MECHANISM, scramHash } from "../../security/scram-hashes.js";
import { credentialFor, storedCredentials } from "../../security/user-credentials.js";
import { KafkaRefusal, problemOf } from "../translation/errors.js";
import type { KafkaOperation } from "../translation/handler.js";

type Services = Needs<"controller" | "freshMetadata" | "runtime">;

/** By Kafka's number. */
const mechanisms: ReadonlyMap<number, string> = new Map([
  [1, SCRAM_MECHANISM],
  [2, SCRAM_SHA_512_MECHANISM],
]);
const UNACCEPTABLE_CREDENTIAL = 93;
/** Kafka's bounds. */
const ITERATIONS_MIN = 4_096;
const ITERATIONS_MAX = 16_384;
/** Native clients read salts of 3 to 750 bytes. */
const SALT_BYTES = { min: 3, max: 750 };

/** Returns the user's credentials by mechanism; none if there is no such user. */
function credentialsOf(image: MetadataImage, user: string): Map<string, Verifier> {
  const text = storedVerifier(image, user);
  const stored = text === undefined ? undefined : parseVerifier(text);
  return new Map(
    [...mechanisms.values()].flatMap((mechanism) => {
      const credential = credentialFor(stored, mechanism);
      return credential === undefined ? [] : [[mechanism, credential] as const];
    }),
  );
}

export const describeUserScramCredentials: KafkaOperation<
  "describeUserScramCredentials",
  Services
> = {
  authorize: onCluster("describe"),
  audit: "none",
  quota: "time",
  sliced: { lists: [{ list: "users", answers: "results", nameOf: byName }] },
  handle({ controller: { image } }, { users }) {
    const wanted = users?.length ? users.map(({ name }) => name) : userNames(image);
    const results = [...new Set(wanted)].map((user) => {
      const credentials = credentialsOf(image, user);
      const credentialInfos = [...mechanisms].flatMap(([mechanism, name]) => {
        const iterations = credentials.get(name)?.iterations;
        return iterations === undefined ? [] : [{ mechanism, iterations }];
      });
      return credentials.size === 0
        ? {
            user,
            errorCode: errorCode("RESOURCE_NOT_FOUND"),
            errorMessage: "there is no such user",
            credentialInfos,
          }
        : { user, errorCode: 0, errorMessage: null, credentialInfos };
    });
    return { errorCode: 0, errorMessage: null, results };
  },
  refuse: (_, problem) => ({ ...problem, results: [] }),
};

type Request = RequestOf<"alterUserScramCredentials">;
type Upsertion = Request["upsertions"][number];
type Alteration = Upsertion | Request["deletions"][number];

/** Derives the keys from the salted password (RFC 5802, section 3). @throws KafkaRefusal */
function credentialOf(
  { runtime }: Services,
  mechanism: string,
  { iterations, salt, saltedPassword }: Upsertion,
): Verifier {
  const hash = scramHash(mechanism, runtime.compute);
  if (iterations < ITERATIONS_MIN || iterations > ITERATIONS_MAX) {
    const message = `a credential has ${ITERATIONS_MIN} to ${ITERATIONS_MAX} iterations`;
    throw new KafkaRefusal(UNACCEPTABLE_CREDENTIAL, message);
  }
  const { max, min } = SALT_BYTES;
  if (salt.length < min || salt.length > max || saltedPassword.length !== hash.sizeBytes) {
    const message = `a credential for ${mechanism} has a salt of ${min} to ${max} bytes and a salted password of ${hash.sizeBytes}`;
    throw new KafkaRefusal(UNACCEPTABLE_CREDENTIAL, message);
  }
  return {
    salt: toBase64(salt),
    iterations,
    storedKey: toBase64(hash.digest(hash.hmac(saltedPassword, textBytes("Client Key")))),
    serverKey: toBase64(hash.hmac(saltedPassword, textBytes("Server Key"))),
  };
}

/** Returns the one change that applies all of a user's alterations. @throws MillraceError */
function changeOf(broker: Services, name: string, alterations: readonly Alteration[]): UserChange {
  const { image } = broker.controller;
  if (name === "") {
    throw new KafkaRefusal(UNACCEPTABLE_CREDENTIAL, "a user's name has at least one character");
  }
  if (new Set(alterations.map(({ mechanism }) => mechanism)).size < alterations.length) {
    throw new MillraceError("DUPLICATE_RESOURCE", "the request alters one credential twice");
  }
  const credentials = credentialsOf(image, name);
  for (const alteration of alterations) {
    const mechanism = mechanisms.get(alteration.mechanism);
    if (mechanism === undefined) {
      const known = [...mechanisms.values()].join(" and ");
      throw new MillraceError("UNSUPPORTED_SASL_MECHANISM", `credentials are for ${known}`);
    }
    if ("salt" in alteration) {
      credentials.set(mechanism, credentialOf(broker, mechanism, alteration));
    } else if (!credentials.delete(mechanism)) {
      throw new MillraceError("RESOURCE_NOT_FOUND", `${name} has no credential for ${mechanism}`);
    }
  }
  const verifier = storedCredentials(
    credentials.get(SCRAM_MECHANISM),
    credentials.get(SCRAM_SHA_512_MECHANISM),
  );
  const replaces = storedVerifier(image, name);
  return replaces === undefined
    ? { name, change: "create", verifier }
    : { name, change: verifier === null ? "delete" : "setPassword", verifier, replaces };
}

/** Another request may change the user between this broker's look and the controller's decision. */
const ATTEMPTS_MAX = 5;

/** @throws MillraceError */
async function alter(
  broker: Services,
  name: string,
  alterations: readonly Alteration[],
): Promise<void> {
  for (let attempt = 1; ; attempt++) {
    await broker.freshMetadata.whenCurrent();
    const users = [changeOf(broker, name, alterations)];
    const [result] = await broker.controller.submit("alterUsers", { users });
    if (result === undefined || result.error === "NONE") {
      return;
    }
    const isRace = ["INVALID_UPDATE_VERSION", "DUPLICATE_RESOURCE"].includes(result.error);
    if (!isRace || attempt === ATTEMPTS_MAX) {
      throw new MillraceError(result.error, result.message ?? undefined);
    }
  }
}

function byUser({ deletions, upsertions }: Request): Map<string, Alteration[]> {
  return Map.groupBy([...deletions, ...upsertions], ({ name }) => name);
}

export const alterUserScramCredentials: KafkaOperation<"alterUserScramCredentials", Services> = {
  authorize: onCluster("alter"),
  audit: ({ deletions, upsertions }) => [
    ...deletions.map(({ name }) => `deleteCredential user:${name}`),
    ...upsertions.map(({ name }) => `setPassword user:${name}`),
  ],
  quota: "time",
  async handle(broker, request, { access, caller }) {
    assertNoToken(caller);
    access.demandUnrestrained();
    const results = [];
    const steps = caller.steps();
    for (const [user, alterations] of byUser(request)) {
      try {
        await alter(broker, user, alterations);
        results.push({ user, errorCode: 0, errorMessage: null });
      } catch (error) {
        results.push({ user, ...problemOf(error) });
      }
      await steps.next();
    }
    return { results };
  },
  refuse: (request, problem) => ({
    results: [...byUser(request).keys()].map((user) => ({ user, ...problem })),
  }),
};
