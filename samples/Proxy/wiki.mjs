// Requests a customer's wiki. TOKEN holds a token for acme-net. Create a ProxyAgent for each customer.
import { fetch, ProxyAgent } from "undici";

const acme = new ProxyAgent(`http://acme-net:${process.env.TOKEN}@pico-proxy.pico:8000`);
console.log(await (await fetch("http://wiki.corp", { dispatcher: acme })).text());
