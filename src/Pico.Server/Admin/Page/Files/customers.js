import { make } from "./dom.js";
import { causeLabels } from "./findings.js";
import { bytes, counted } from "./format.js";
import { age, ago, dot, expiry, explained, linkTo, secondsSince, urlOf, version } from "./parts.js";
import { Table } from "./table.js";

const mostEndpoints = 6;
const soon = 14 * 86400; // a secret that ends earlier is marked

const columns = [
  { name: "Customer", kind: "name", cell: nameOf },
  { name: "Endpoints", kind: "chips", cell: endpointsOf },
  { name: "Address", kind: "mono", cell: (customer) => lines(factsOf(customer).map((agent) => agent.address)) },
  { name: "Version", cell: (customer) => lines(factsOf(customer).map((agent) => version(agent.software))) },
  { name: "Traffic", kind: "number", cell: trafficOf },
  { name: "Last seen", kind: "seen", cell: lastSeen },
];

/** The customers, as the server orders them: by default trouble first. */
export const customerTable = () => new Table("Customers", columns, (customer) => customer.name);

/** The options of the filter by cause. */
export const causeOptions = () => Object.entries(causeLabels)
  .sort(([, first], [, second]) => first.localeCompare(second))
  .map(([value, text]) => make("option", { value, text }));

// A newer server can report a cause that this page does not know.
const badgeOf = (cause) => causeLabels[cause]?.replace(/^./, (first) => first.toLowerCase()) ?? cause;

// An offline customer shows what its last agent had.
const factsOf = ({ agents, lastSeen: last }) => (agents.length ? agents : last ? [{ ...last, name: last.agent }] : []);

const lines = (texts) => (texts.length ? [...new Set(texts)].slice(0, 3).map((text) => make("div", { text })) : "–");

function nameOf(customer) {
  const ends = customer.expiresAt && -secondsSince(customer.expiresAt) < soon;
  const agents = factsOf(customer).map((agent) => agent.name).join(", ");
  return [
    make("div", { class: "line" }, linkTo("customers", customer.name),
      ...(ends ? [make("span", { class: "badge", text: `secret: ${expiry(customer.expiresAt)}` })] : []),
      ...(customer.warnings ?? []).map(({ cause, reason }) => make("span", { class: "badge", title: reason, text: badgeOf(cause) }))),
    customer.reason ? make("div", { class: "sub why" }, ...explained(customer.reason)) : make("div", { class: "sub", text: agents }),
  ];
}

function trafficOf({ bytesReceived, bytesSent, connections }) {
  const total = bytesReceived + bytesSent;
  return total + connections === 0 ? "–" : [
    make("div", { title: `${bytes(bytesReceived)} from the customer, ${bytes(bytesSent)} to it`, text: bytes(total) }),
    make("div", { class: "sub", text: counted(connections, "connection", "connections") }),
  ];
}

function endpointsOf({ name, state, endpoints }) {
  const chips = endpoints.slice(0, mostEndpoints).map((endpoint) => make("a", {
    class: "pill", href: state === "suspended" ? urlOf("customers", name) : urlOf("endpoints", endpoint.id),
    "data-state": state === "suspended" ? null : endpoint.state, "aria-label": `${endpoint.id}, ${endpoint.state}`, title: `${endpoint.id}: ${endpoint.state}`,
    text: endpoint.id.slice(name.length + 1),
  }));
  return endpoints.length > mostEndpoints ? [...chips, `+${endpoints.length - mostEndpoints}`] : chips;
}

function noteOf({ state, since, degradedSince, silentSince, lastHeardAt, agents }) {
  if (silentSince ?? lastHeardAt)
    return ago(silentSince ?? lastHeardAt);
  if (degradedSince)
    return `for ${age(degradedSince)}`;
  if (agents.length)
    return `${state === "connected" ? "" : "connected "}for ${age(since)}`;
  return state === "offline" ? "not seen yet" : "";
}

function lastSeen(customer) {
  const [{ state }, note] = [customer, noteOf(customer)];
  return [make("div", { class: "line", "data-state": state }, dot(), state[0].toUpperCase() + state.slice(1)), make("div", { class: "sub" }, note)];
}
