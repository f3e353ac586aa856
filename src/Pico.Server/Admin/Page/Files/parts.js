// Small pieces that several views show.

import { make } from "./dom.js";
import { bytes, duration, number } from "./format.js";
import { get } from "./live.js";

let skew = 0;
let codes = null;
let asking = null;

/** Ages count by the node's clock, since the browser's may be wrong. */
export function setClock(at) {
  skew = new Date(at) - Date.now();
}

export const secondsSince = (time) => (Date.now() + skew - new Date(time)) / 1000;

export const age = (time) => duration(secondsSince(time));

/** A time as "5 min ago", with the date for those who point at it. */
export const ago = (time) => make("time", { datetime: time, title: new Date(time).toLocaleString(), text: `${age(time)} ago` });

export const expiry = (time) => (secondsSince(time) < 0 ? `${duration(-secondsSince(time))} left` : "expired");

/** The URL of a customer, an endpoint or a code. */
export const urlOf = (list, name) => `#/${list}/${encodeURIComponent(name)}`;

export const linkTo = (list, name) => make("a", { class: "link", href: urlOf(list, name), title: name, text: name });

export const dot = () => make("span", { class: "dot", "aria-hidden": "true" });

export const tag = (state) => make("span", { class: "tag", "data-state": state, text: state });

/** A row's first line: the dot of its state, then its name. */
export const headline = (state, ...children) => make("div", { class: "line", "data-state": state }, dot(), ...children);

/** The error codes by name. A failed question is asked again by the next caller. */
export function loadCodes() {
  asking ??= get("status/codes").then(
    (page) => (codes = new Map(page.items.map((item) => [item.code, item]))),
    (error) => {
      asking = null;
      throw error;
    });
  return asking;
}

/** A text in which each error code links to its explanation. */
export function explained(text) {
  return text.split(/(?<![\w-])([a-z]+(?:_[a-z]+)+|overloaded|unauthorized)(?![\w-])/).filter(Boolean).map((part) => (
    codes?.has(part) ? make("a", { class: "code", href: urlOf("codes", part), title: codes.get(part).title, text: part }) : part));
}

/** How many endpoints an agent or a tunnel has, with their names for those who point at it. */
export const endpointCount = (owner) => make("span", { title: owner.endpoints.slice(0, 20).join(", "), text: number(owner.endpointCount) });

const directions = (tunnels) => tunnels.flatMap((tunnel) => [tunnel.fromAgent, tunnel.toAgent]).filter(Boolean);

function lineRate(tunnels, direction) {
  const most = Math.max(0, ...tunnels.map((tunnel) => tunnel[direction]?.bytesPerSecond ?? 0));
  return most ? `${bytes(most)}/s` : "–";
}

/** The line of some tunnels: its rates from and to the agent, and below them algorithm, retransmissions and resumes. */
export function lineOf(tunnels) {
  const known = directions(tunnels);
  const resent = known.reduce((sum, line) => sum + line.retransmissions, 0);
  const resumes = tunnels.reduce((sum, tunnel) => sum + tunnel.resumes, 0);
  const notes = [...new Set(known.map((line) => line.congestionControl)), resent && `${number(resent)} resent`, resumes && `${number(resumes)} resumed`];
  const note = notes.filter(Boolean).join(" · ");
  if (!known.some((line) => line.bytesPerSecond)) return [make("div", { class: "sub", text: note || "–" })];
  const rates = `↑ ${lineRate(tunnels, "fromAgent")} ↓ ${lineRate(tunnels, "toAgent")}`;
  return [
    make("div", { class: "rates", title: "↑ from the agent, ↓ to the agent", text: rates }),
    make("div", { class: "sub", text: note }),
  ];
}

/** "pico-agent/1.2.3" is "1.2.3"; other software keeps its name. */
export const version = (software) => software.replace(/^pico(-agent)?\//, "");

/** A line with the names that the agents of these tunnels have dialled. */
export function hostsOf(tunnels) {
  const hosts = [...new Set(tunnels.map((tunnel) => tunnel.host).filter(Boolean))].join(", ");
  return hosts ? [make("div", { class: "reason mono", title: "The server's name or address that the agent has dialled", text: `to ${hosts}` })] : [];
}

/** A line that says for how long an agent or a tunnel has not responded. */
export const silenceOf = ({ silentSince }) => (silentSince ? [make("div", { class: "reason caution", text: `silent for ${age(silentSince)}` })] : []);

/** The state that an agent's or a tunnel's dot shows. */
export const dotStateOf = ({ state, silentSince }) => (silentSince ? "silent" : state);

/** A warning if the servers refuse the next token of one of these tunnels. */
export function refusalOf(tunnels) {
  const refusal = tunnels.find((tunnel) => tunnel.refusedRenewal)?.refusedRenewal;
  return refusal ? [make("div", { class: "sub caution", title: `${refusal.reason}. ${refusal.remedy}`, text: "Renewal refused" })] : [];
}
