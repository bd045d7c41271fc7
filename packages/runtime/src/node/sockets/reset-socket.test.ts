import { once } from "node:events";
import { connect, createServer } from "node:net";
import { setImmediate } from "node:timers/promises";
import { connect as connectTls, createServer as createTlsServer } from "node:tls";
import { expect, it, onTestFinished } from "vitest";
import { createCertificate } from "../tls/certificates.js";
import { resetSocket } from "./reset-socket.js";

const host = "127.0.0.1";
const { certificate, key } = createCertificate({
  name: "node",
  hosts: [host],
  days: 1,
  nowMs: Date.now(),
});

async function connected(isSecure: boolean) {
  const server = isSecure ? createTlsServer({ cert: certificate, key }) : createServer();
  onTestFinished(() => void server.close());
  await once(server.listen(0, host), "listening");
  const { port } = server.address();
  const client = isSecure
    ? connectTls({ host, port, rejectUnauthorized: false })
    : connect(port, host);
  const [accepted] = await once(server, isSecure ? "secureConnection" : "connection");
  accepted.write("hello");
  await once(client, "data");
  // Wine reports a reset as an ordinary end unless the client is reading again.
  await setImmediate();
  return { accepted, client };
}

it.each([false, true])("resets a connection, and closes its socket (TLS: %s)", async (isSecure) => {
  const { accepted, client } = await connected(isSecure);
  const ends = [once(client, "error"), once(accepted, "close")];
  resetSocket(accepted);
  accepted.destroy();
  const [[error]] = await Promise.all(ends);
  expect(error.code).toBe("ECONNRESET");
});

it("leaves a connection alone whose end has begun", async () => {
  const { accepted, client } = await connected(false);
  accepted.end("last words");
  resetSocket(accepted);
  expect(String(await once(client, "data"))).toBe("last words");
});
