// Usage: shop_node.js PORT http1|h2c|grpc-js, or PORT h2 CERTIFICATE KEY
// The methods of SharedConnectionTests, with the default limits of Node.js. The other files named shop have the same.
const fs = require('node:fs');
const http = require('node:http');
const http2 = require('node:http2');
const { setTimeout } = require('node:timers/promises');

const [port, kind, certificate, key] = process.argv.slice(2);
const MESSAGE = 1_000_000, MESSAGES = 20;
let orders = 0;

const methods = {
  download: () => Array(MESSAGES).fill(Buffer.alloc(MESSAGE)),
  order: roles => [Buffer.from(`${++orders} ${roles.join('|')}`)],
  async *ticks() {
    for (let tick = 0; tick < 10; tick++) {
      yield Buffer.from('tick');
      await setTimeout(2500);
    }
  },
};

function frame(message) {
  const prefix = Buffer.alloc(5);
  prefix.writeUInt32BE(message.length, 1);
  return Buffer.concat([prefix, message]);
}

const download = Buffer.concat(methods.download().map(frame));

async function serve(request, response) {
  await request.toArray();
  const method = request.url.split('/')[2];
  // As Express sends a buffer: with its length, and all at once.
  if (method === 'download') {
    response.writeHead(200, { 'content-length': download.length }).end(download);
    return;
  }
  const roles = request.rawHeaders.filter((_, index, all) => index % 2 === 1 && all[index - 1].toLowerCase() === 'role');
  for await (const message of methods[method](roles)) response.write(frame(message));
  response.end();
}

function serveGrpc() {
  const grpc = require('@grpc/grpc-js');
  const server = new grpc.Server();
  for (const [name, method] of Object.entries(methods)) {
    const handler = async call => {
      // Node.js joins repeated fields with commas before grpc-js gets them.
      for await (const message of method(call.metadata.get('role').flatMap(role => role.split(', ')))) call.write(message);
      call.end();
    };
    server.register(`/shop/${name}`, handler, Buffer.from, Buffer.from, 'serverStream');
  }
  server.bindAsync(`127.0.0.1:${port}`, grpc.ServerCredentials.createInsecure(), () => {});
}

const servers = {
  http1: () => http.createServer(serve),
  h2c: () => http2.createServer(serve),
  h2: () => http2.createSecureServer({ cert: fs.readFileSync(certificate), key: fs.readFileSync(key) }, serve),
};
if (kind === 'grpc-js') serveGrpc();
else servers[kind]().listen(Number(port), '127.0.0.1');
