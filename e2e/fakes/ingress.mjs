// Both ends of what passes an Ingress, for the tests of the ingress.
//
//   serve ADDRESS   tells who was asked at the ports 18001 (a) and 18002 (b), and answers gRPC at 18003
//   versions ADDRESS KEY CERTIFICATE   tells the version of HTTP at 18004, and with TLS at 18005
//   inspect ADDRESS answers with the request as JSON at 18006, and authenticates by the cookie "session" at 18007
//   decrypt ADDRESS KEY CERTIFICATE   ends TLS at 18008, and passes the connections on to 18006
//   relay ADDRESS KEY CERTIFICATE   passes port 14001 on to an ACME CA at 14000, and lists a challenge without a token first
//   greet ADDRESS   says hello at 18009 before the client has sent anything, as SSH and SMTP do; at 18010 it answers
//                   with the first 12 bytes that it gets if they are not text, and else with the first line
//   grpc HOST       prints the answer of a call and its status
//   busy HOST FILE  asks over new and kept connections and a WebSocket until FILE is gone, and fails with the first
//                   that fails. In the end it prints who answers a connection that was idle all the while.
import { createHash } from "node:crypto";
import { once } from "node:events";
import fs from "node:fs";
import http from "node:http";
import http2 from "node:http2";
import https from "node:https";
import net from "node:net";
import { text } from "node:stream/consumers";
import { setTimeout } from "node:timers/promises";
import tls from "node:tls";

function echoFrames(request, socket) {
  const key = `${request.headers["sec-websocket-key"]}258EAFA5-E914-47DA-95CA-C5AB0DC85B11`;
  socket.write("HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n" +
    `Sec-WebSocket-Accept: ${createHash("sha1").update(key).digest("base64")}\r\n\r\n`);
  socket.on("error", () => {}).pipe(socket);
}

function serve(address) {
  for (const [name, port] of [["a", 18001], ["b", 18002]]) {
    http.createServer({ keepAliveTimeout: 0 }, ({ url, headers }, answer) => {
      if (url.endsWith("?echo")) return answer.end(`${name} ${url.slice(0, -5)}`);
      answer.end(url.endsWith("/client") ? `${headers["x-forwarded-proto"]} ${headers["x-forwarded-for"]}` : name);
    }).on("upgrade", echoFrames).listen(port, address);
  }
  http2.createServer((request, answer) => {
    answer.setHeader("content-type", "application/grpc");
    answer.addTrailers({ "grpc-status": "0" });
    request.pipe(answer);
  }).listen(18003, address);
}

function greet(address) {
  net.createServer((socket) => socket.on("error", () => {}).end("hello\n")).listen(18009, address);
  net.createServer((socket) => socket.on("error", () => {}).once("data", (data) => {
    socket.end(`${data[0] < 32 ? data.toString("hex", 0, 12) : data.toString().split("\r")[0]}\n`);
  })).listen(18010, address);
}

// /hold answers when /release is requested, and /cookies sets 60 KB of them.
function inspect(address) {
  const held = [];
  http.createServer({ maxHeaderSize: 1 << 20 }, async (request, answer) => {
    const { url, headers } = request;
    const body = await text(request).catch(() => "");
    if (url === "/hold") await new Promise((resolve) => held.push(resolve));
    if (url === "/release") held.splice(0).forEach((resolve) => resolve());
    if (url === "/cookies") answer.setHeader("set-cookie", [...Array(150).keys()].map((i) => `c${i}=${"x".repeat(390)}`));
    answer.setHeader("content-type", "application/json").setHeader("x-powered-by", "node");
    answer.end(JSON.stringify({ url, headers, bytes: body.length, held: held.length }));
  }).listen(18006, address);
  http.createServer(({ method, url, headers }, answer) => {
    const asked = `${method} ${url} ${headers["x-forwarded-method"]} ${headers["x-original-url"]}`;
    const session = /session=(\w+)/.exec(headers.cookie)?.[1];
    if (session === "ann") answer.writeHead(204, { "x-user": "ann", "x-asked": asked, "set-cookie": ["session=ann", "other=1"] });
    else if (session === "expired") answer.writeHead(302, { location: "https://login.test/" });
    else answer.writeHead(session ? 403 : 401, { "www-authenticate": "Bearer" }).write("who ");
    answer.end("are you");
  }).listen(18007, address);
}

function decrypt(address, key, cert) {
  tls.createServer({ key: fs.readFileSync(key), cert: fs.readFileSync(cert) }, (socket) => {
    socket.on("error", () => {}).pipe(net.connect(18006, address).on("error", () => {})).pipe(socket);
  }).listen(18008, address);
}

// Like many servers, these take upgrades by HTTP/1.1 only. At 18004 the first bytes tell the versions apart.
function versions(address, key, cert) {
  const tell = (request, answer) => answer.end(request.httpVersion);
  const one = http.createServer(tell).on("upgrade", switchProtocols);
  const two = http2.createServer(tell);
  net.createServer((socket) => socket.on("error", () => {}).once("readable", () => {
    const first = socket.read() ?? Buffer.alloc(0);
    socket.unshift(first);
    (first.toString().startsWith("PRI ") ? two : one).emit("connection", socket);
  })).listen(18004, address);
  http2.createSecureServer({ key: fs.readFileSync(key), cert: fs.readFileSync(cert), allowHTTP1: true }, tell)
    .on("upgrade", switchProtocols).listen(18005, address);
}

function switchProtocols(request, socket) {
  if (request.headers.upgrade === "websocket") return echoFrames(request, socket.setTimeout(200, () => socket.end()));
  socket.on("error", () => {})
    .end(`HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: ${request.headers.upgrade}\r\n\r\n`);
}

function relay(host, key, certificate) {
  const cert = fs.readFileSync(certificate);
  https.createServer({ key: fs.readFileSync(key), cert }, async (request, answer) => {
    const { method, url: path, headers } = request;
    const [response] = await once(request.pipe(https.request({ host, port: 14000, ca: cert, method, path, headers })), "response");
    const body = (await text(response)).replace(/"challenges": \[/, '$&{"type": "dns-persist-01", "status": "pending", "url": "none"},');
    if (body.includes("dns-persist-01")) console.log("listed a challenge without a token");
    delete response.headers["content-length"];
    answer.writeHead(response.statusCode, response.headers).end(body);
  }).listen(14001, host);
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

await { serve, greet, inspect, decrypt, versions, relay, grpc, busy }[process.argv[2]](...process.argv.slice(3));
