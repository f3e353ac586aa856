// Usage: pool.js HOST SIZE
// Holds SIZE idle connections to PostgreSQL, and replaces each one that closes, as pools with a minimum size do. Prints each failure to connect.
const { Client } = require('pg');
const [host, size] = process.argv.slice(2);

async function hold() {
  for (;;) {
    const client = new Client({ host, user: 'postgres', application_name: 'pool', connectionTimeoutMillis: 30_000 });
    const closed = new Promise(resolve => client.on('error', resolve));
    await client.connect().then(() => client.query('select 1')).then(() => closed).then(() => console.log('closed'), error => console.log(`failed: ${error.message}`));
    await require('timers/promises').setTimeout(100);
  }
}

console.log(process.pid);
for (let i = 0; i < size; i++) hold();
