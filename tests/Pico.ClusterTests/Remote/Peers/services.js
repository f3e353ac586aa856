// Usage: services.js HTTP-PORT GRPC-PORT
// A customer's services. The web service answers with the Host and the path that it received. Its response at /endless never ends.
const grpc = require('@grpc/grpc-js');
const [httpPort, grpcPort] = process.argv.slice(2);

const web = require('http').createServer({ keepAliveTimeout: 0 }, (request, response) =>
  request.url === '/endless' ? response.write('running\n') : response.end(`${request.headers.host} ${request.url}\n`));
const rpc = new grpc.Server();
rpc.addService(require('./interop.js').service, {
  echo: ({ request }, answer) => answer(request.value === 'fail' ? { code: grpc.status.FAILED_PRECONDITION } : null, request),
  chat: call => call.on('data', text => call.write(text)).on('end', () => call.end()),
});
rpc.bindAsync(`127.0.0.1:${grpcPort}`, grpc.ServerCredentials.createInsecure(), error => {
  if (error) throw error;
  web.listen(httpPort, '127.0.0.1');
});
