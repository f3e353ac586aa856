// Usage: grpc_calls.js ADDRESS METHOD...
// Calls all methods of the endpoint rpc at once, and prints each message and each status code.
const grpc = require('@grpc/grpc-js');
const [address, ...methods] = process.argv.slice(2);

const client = new grpc.Client(address, grpc.credentials.createInsecure(), { 'grpc.enable_http_proxy': 0 });
const metadata = grpc.Metadata.fromHttp2Headers({ 'x-pico-endpoint': 'rpc' });
for (const method of methods) {
  client.makeServerStreamRequest(`/faults/${method}`, Buffer.from, String, '', metadata)
    .on('data', text => console.log(`${method} message ${text}`))
    .on('error', () => {}) // the status follows
    .on('status', ({ code }) => console.log(`${method} code ${code}`));
}
