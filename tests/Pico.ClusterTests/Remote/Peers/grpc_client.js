// Usage: grpc_client.js ADDRESS AUTHORITY
// Prints the results of a call, a failing call, and a stream in which each message waits for the answer to the last.
const grpc = require('@grpc/grpc-js');
const Interop = require('./interop.js');
const [address, authority] = process.argv.slice(2);

const client = new Interop(address, grpc.credentials.createInsecure(), { 'grpc.default_authority': authority, 'grpc.service_config_disable_resolution': 1 });
const echo = value => new Promise(resolve => client.echo({ value }, (error, text) => resolve(error ? grpc.status[error.code] : text.value)));

(async () => {
  console.log(await echo('hello'));
  console.log(await echo('fail'));
  const chat = client.chat();
  chat.write({ value: 'a' });
  for await (const { value } of chat) {
    console.log(value);
    if (value.length < 3) chat.write({ value: `${value}a` });
    else chat.end();
  }
  client.close();
})();
