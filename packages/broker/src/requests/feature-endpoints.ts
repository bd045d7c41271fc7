// The features that native operations call. Features are built after the broker's services, so each
// adds its endpoint here.

import { MillraceError, type RequestOf, type ResponseOf } from "@millrace/protocol";
import type { Access } from "../security/access.js";
import type { Caller } from "./caller.js";

export interface MirrorEndpoint {
  readonly sourceCuts: {
    take(pattern: string, access: Access): Promise<ResponseOf<"takeMirrorCut">>;
    read(request: RequestOf<"readMirrorCut">, access: Access): Promise<ResponseOf<"readMirrorCut">>;
  };
  describe(): Promise<ResponseOf<"describeMirrors">>;
  alter(request: RequestOf<"alterMirror">): Promise<ResponseOf<"alterMirror">>;
  describeSource(
    request: RequestOf<"describeMirrorSource">,
    access: Access,
  ): ResponseOf<"describeMirrorSource">;
  blockSource(request: RequestOf<"blockMirrorSource">): Promise<void>;
  progress(): ResponseOf<"mirrorProgress">;
}

export type RegistryEndpoint = (
  request: RequestOf<"schemaRegistry">,
  caller: Caller,
) => Promise<ResponseOf<"schemaRegistry">>;

interface Endpoints {
  /** Loads the mirrors' code at the first call. */
  mirrors: () => Promise<MirrorEndpoint>;
  registry: RegistryEndpoint;
  restoreTopic: (
    request: RequestOf<"restoreTopic">,
    caller: Caller,
  ) => Promise<ResponseOf<"restoreTopic">>;
}

export class FeatureEndpoints {
  readonly #endpoints: Partial<Endpoints> = {};

  set<Name extends keyof Endpoints>(name: Name, endpoint: Endpoints[Name]): void {
    this.#endpoints[name] = endpoint;
  }

  /** @throws MillraceError `BROKER_NOT_AVAILABLE` before the feature has started */
  get<Name extends keyof Endpoints>(name: Name): Endpoints[Name] {
    const endpoint = this.#endpoints[name];
    if (endpoint === undefined) {
      throw new MillraceError("BROKER_NOT_AVAILABLE", "the broker is starting");
    }
    return endpoint;
  }
}
