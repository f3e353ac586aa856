// Usage: until.js postgres|http EXPECTED HOST:PORT...
// Connects to each address again and again, until the answer or the error code contains EXPECTED. Prints each new result.
const { lookup } = require('dns/promises');
const net = require('net');
const { setTimeout: pause } = require('timers/promises');
const [protocol, expected, ...addresses] = process.argv.slice(2);

// PostgreSQL without TLS answers an SSLRequest with "N".
const question = protocol === 'postgres' ? Buffer.from('0000000804d2162f', 'hex') : 'GET / HTTP/1.1\r\nHost: probe\r\nConnection: close\r\n\r\n';

const exchange = (host, port) => new Promise(resolve => {
  const socket = net.connect({ host, port, timeout: 1000 });
  // Packets to a Service that kube-proxy does not know yet get no answer, so only an open connection is worth a long wait.
  socket.on('connect', () => socket.setTimeout(30_000));
  const end = result => { socket.destroy(); resolve(result); };
  let answer = 'answer ';
  socket.on('data', data => { answer += data; if (protocol === 'postgres') end(answer); });
  socket.on('end', () => end(answer)).on('error', error => end(error.code)).on('timeout', () => end('timeout')).write(question);
});

const ask = ([host, port]) => lookup(host).then(found => exchange(found.address, port), error => error.code);

console.log('watching');
Promise.all(addresses.map(async address => {
  for (let last, result; !(result = await ask(address.split(':'))).includes(expected); last = result) {
    if (result !== last) console.log(address, JSON.stringify(result));
    await pause(100);
  }
})).then(() => console.log('reached'));
