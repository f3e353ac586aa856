// Usage: sessions.js FILE NAME=KIND:HOST...
// Holds sessions until FILE exists, and tries nothing again. Prints "NAME open", and later "NAME finished" or "NAME failed: WHY".
const { once } = require('events');
const { existsSync } = require('fs');
const { setTimeout: sleep } = require('timers/promises');
const { Client } = require('pg');
const WebSocket = require('ws');
const [file, ...sessions] = process.argv.slice(2);

async function connect(host) {
  const client = new Client({ host, user: 'postgres', connectionTimeoutMillis: 30_000 });
  client.on('error', () => {}); // the next query fails too
  await client.connect();
  return client;
}

const get = (host, path) => new Promise((resolve, reject) => require('http').get({ host, path, agent: false }, response =>
  response.statusCode === 200 ? resolve(response) : reject(new Error(`status ${response.statusCode}`))).on('error', reject));

// After its commit the connection stays open, as in a pool.
async function transaction(host, open, pauseSeconds) {
  const client = await connect(host);
  await client.query('begin');
  open();
  while (!existsSync(file)) {
    await client.query('select txid_current()');
    for (let second = 0; second < pauseSeconds && !existsSync(file); second++) await sleep(1000);
  }
  await client.query('commit');
}

const kinds = {
  busy: (host, open) => transaction(host, open, 1),
  resting: (host, open) => transaction(host, open, 60),

  async websocket(host, open) {
    const [endpoint, proxy] = host.split('@');
    const socket = new WebSocket(`ws://${proxy ?? host}/`, { headers: proxy ? { 'x-pico-endpoint': endpoint } : {} });
    const closed = once(socket, 'close').then(() => Promise.reject(new Error('closed')));
    await Promise.race([once(socket, 'open'), closed]);
    open();
    while (!existsSync(file)) {
      socket.send('hello');
      await Promise.race([once(socket, 'message').then(() => sleep(1000)), closed]);
    }
    socket.close();
  },

  async download(host, open) {
    const response = await get(host, '/five-minutes');
    open();
    let length = 0;
    for await (const piece of response) length += piece.length;
    return `${length} bytes`;
  },

  async connections(host, open) {
    const [database, web] = host.split(',');
    let count = 0;
    for (open(); !existsSync(file); count += 2, await sleep(300)) {
      const client = await connect(database);
      await client.query('select 1');
      await client.end();
      await once((await get(web, '/')).resume(), 'end');
    }
    return `${count} connections`;
  },
};

for (const session of sessions) {
  const [, name, kind, host] = session.match(/^(.+)=(\w+):(.+)$/);
  kinds[kind](host, () => console.log(`${name} open`))
    .then(result => console.log(`${name} finished ${result ?? ''}`), error => console.log(`${name} failed: ${error.message}`));
}
