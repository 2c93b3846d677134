// Both ends of what passes an Ingress, for tests/ingress.sh.
//
//   serve ADDRESS   tells who was asked at the ports 18001 (a) and 18002 (b), and answers gRPC at 18003
//   grpc HOST       prints the answer of a call and its status
//   busy HOST FILE  asks over new and kept connections and a WebSocket until FILE is gone, and fails with the first
//                   that fails. In the end it prints who answers a connection that was idle all the while.
import { createHash } from "node:crypto";
import { once } from "node:events";
import fs from "node:fs";
import http from "node:http";
import http2 from "node:http2";
import { text } from "node:stream/consumers";
import { setTimeout } from "node:timers/promises";

function echoFrames(request, socket) {
  const key = `${request.headers["sec-websocket-key"]}258EAFA5-E914-47DA-95CA-C5AB0DC85B11`;
  socket.write("HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n" +
    `Sec-WebSocket-Accept: ${createHash("sha1").update(key).digest("base64")}\r\n\r\n`);
  socket.on("error", () => {}).pipe(socket);
}

function serve(address) {
  for (const [name, port] of [["a", 18001], ["b", 18002]]) {
    http.createServer({ keepAliveTimeout: 0 }, ({ url, headers }, answer) => {
      answer.end(url.endsWith("/client") ? `${headers["x-forwarded-proto"]} ${headers["x-forwarded-for"]}` : name);
    }).on("upgrade", echoFrames).listen(port, address);
  }
  http2.createServer((request, answer) => {
    answer.setHeader("content-type", "application/grpc");
    answer.addTrailers({ "grpc-status": "0" });
    request.pipe(answer);
  }).listen(18003, address);
}

// The answer comes while the call is still open, as a stream in both directions needs it.
async function grpc(host) {
  const session = http2.connect("https://127.0.0.1", { servername: host, rejectUnauthorized: false });
  const call = session.request({
    ":method": "POST", ":authority": host, ":path": "/Echo/Say", "content-type": "application/grpc", te: "trailers",
  });
  call.write("\0\0\0\0\x05hello");
  const [message] = await once(call, "data");
  const [trailers] = await once(call.end(), "trailers");
  console.log(`${message.subarray(5)} ${trailers["grpc-status"]}`);
  session.close();
}

async function busy(host, file) {
  const send = (options, headers) => http.request({ host: "127.0.0.1", ...options, headers: { host, ...headers } }).end();
  const ask = async (agent) => {
    const [answer] = await once(send({ agent, method: "POST" }), "response");
    if (answer.statusCode !== 200) throw new Error(`status ${answer.statusCode}`);
    return text(answer);
  };
  const [, socket] = await once(send({ agent: false }, {
    connection: "Upgrade", upgrade: "websocket", "sec-websocket-version": "13", "sec-websocket-key": btoa("sixteen letters."),
  }), "upgrade");
  const kept = new http.Agent({ keepAlive: true });
  const idle = new http.Agent({ keepAlive: true });
  socket.on("close", () => { throw new Error("the WebSocket was closed"); });
  await ask(idle);
  fs.writeFileSync(file, "");
  while (fs.existsSync(file)) {
    socket.write(Buffer.from([0x89, 0x80, 0, 0, 0, 0]));
    await Promise.all([ask(false), ask(kept), once(socket, "data"), setTimeout(2)]);
  }
  console.log(await ask(idle));
  process.exit();
}

await { serve, grpc, busy }[process.argv[2]](...process.argv.slice(3));
