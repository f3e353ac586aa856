// Keeps transactions open and reads a slow pg_dump, until the file "finish" is there. Any failure ends it: nothing connects twice.
// Usage: node survivor.js DATABASE TRANSACTIONS. Half of the transactions stay idle. It prints each round, and at last the dump's checksum.
const { spawn } = require("node:child_process");
const { createHash } = require("node:crypto");
const { once } = require("node:events");
const { existsSync } = require("node:fs");
const { createInterface } = require("node:readline");
const { setTimeout: sleep } = require("node:timers/promises");
const { Client } = require("pg");

const [database, count] = process.argv.slice(2);
const goesOn = () => !existsSync("finish");

async function transact() {
  const clients = Array.from({ length: Number(count) }, () => new Client({ host: "localhost", user: "postgres", database }));
  for (const client of clients) {
    await client.connect();
    await client.query("begin; create temporary table rounds (round int)");
  }
  const busy = clients.slice(0, clients.length / 2);
  let round = 0;
  for (; goesOn(); round++) {
    await Promise.all(busy.map(client => client.query("insert into rounds values ($1)", [round])));
    console.log("round");
    await sleep(500);
  }
  for (const client of clients) {
    const { rowCount } = await client.query("select * from rounds");
    if (rowCount !== (busy.includes(client) ? round : 0)) throw new Error(`${rowCount} rows after ${round} rounds`);
    await client.query("commit");
    await client.end();
  }
}

async function dump() {
  const child = spawn("pg_dump", ["-h", "localhost", "-U", "postgres", database], { stdio: ["ignore", "pipe", "inherit"] });
  const [ended, checksum] = [once(child, "close"), createHash("md5")];
  for await (const line of createInterface({ input: child.stdout })) {
    if (/^\d+\t/.test(line)) checksum.update(createHash("md5").update(line).digest("hex"));
    if (goesOn()) await sleep(20);
  }
  const [code] = await ended;
  if (code !== 0 || goesOn()) throw new Error(`pg_dump has ended too early, with ${code}`);
  return checksum.digest("hex");
}

Promise.all([dump(), transact()]).then(([checksum]) => console.log(checksum));
