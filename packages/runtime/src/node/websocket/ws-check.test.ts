import { expect, it } from "vitest";
import { WebSocket } from "./ws.js";
import { checkWs } from "./ws-check.js";

it("accepts the pinned release", () => {
  expect(() => checkWs(WebSocket)).not.toThrow();
});

it.each(["_maxPayload", "_buffers", "_bufferedBytes", "_fragments"])(
  "refuses a release without %s",
  (field) => {
    class Renamed extends WebSocket {
      setSocket(...parameters: unknown[]): void {
        super.setSocket(...parameters);
        Reflect.deleteProperty(this._receiver, field);
      }
    }
    expect(() => checkWs(Renamed)).toThrow(field);
  },
);

it("names Jest's environment when it gets the stub for browsers", () => {
  expect(() => checkWs(undefined)).toThrow("environment node");
});
