// Usage: services.js HTTP-PORT GRPC-PORT
// A customer's services. The web service answers with the Host and the path that it received. Its response at /endless never ends,
// and that at /five-minutes takes so long. It echoes on WebSockets.
const grpc = require('@grpc/grpc-js');
const [httpPort, grpcPort] = process.argv.slice(2);

async function sendSlowly(response) {
  const [seconds, piece] = [300, Buffer.alloc(10_000)];
  response.setHeader('content-length', seconds * piece.length);
  for (let second = 0; second < seconds; second++) {
    response.write(piece);
    await require('timers/promises').setTimeout(1000);
  }
  response.end();
}

const web = require('http').createServer({ keepAliveTimeout: 0 }, (request, response) =>
  request.url === '/endless' ? response.write('running\n')
    : request.url === '/five-minutes' ? sendSlowly(response)
      : response.end(`${request.headers.host} ${request.url}\n`));
new (require('ws').Server)({ server: web }).on('connection', socket => socket.on('message', data => socket.send(data)).on('error', () => {}));
const rpc = new grpc.Server();
rpc.addService(require('./interop.js').service, {
  echo: ({ request }, answer) => answer(request.value === 'fail' ? { code: grpc.status.FAILED_PRECONDITION } : null, request),
  chat: call => call.on('data', text => call.write(text)).on('end', () => call.end()),
});
rpc.bindAsync(`127.0.0.1:${grpcPort}`, grpc.ServerCredentials.createInsecure(), error => {
  if (error) throw error;
  web.listen(httpPort, '127.0.0.1');
});
