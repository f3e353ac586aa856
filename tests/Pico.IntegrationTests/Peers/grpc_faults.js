// A gRPC service on bare HTTP/2, so that it can misbehave; the method says how. Its argument is the port.
const http2 = require('node:http2');

const message = Buffer.from('\0\0\0\0\x05hello');
const begin = (stream, then) => {
  stream.respond({ ':status': 200, 'content-type': 'application/grpc' }, { waitForTrailers: true });
  stream.write(message, then);
};

const methods = {
  stream: stream => begin(stream),
  unanswered: () => {},
  // Begins a graceful shutdown, as a pod does before it is killed.
  goaway: stream => {
    stream.session.goaway();
    begin(stream);
  },
  partial: stream => {
    begin(stream);
    stream.write(message.subarray(0, 8));
  },
  status: stream => {
    stream.on('wantTrailers', () => stream.sendTrailers({ 'grpc-status': '9' }));
    begin(stream, () => stream.end());
  },
  // Resets the call at SIGHUP.
  reset: stream => {
    process.once('SIGHUP', () => stream.destroy(new Error('reset')));
    begin(stream);
  },
};

const server = http2.createServer();
server.on('stream', (stream, headers) => {
  stream.on('error', () => {}); // only the client needs to know
  stream.resume();
  methods[headers[':path'].split('/')[2]](stream);
  console.log('called');
});
server.listen(Number(process.argv[2]), '127.0.0.1', () => console.log('listening'));
