import { make } from "./dom.js";
import { duration, milliseconds } from "./format.js";
import { shortNames } from "./names.js";
import { dotStateOf, endpointCount, expiry, headline, hostsOf, lineOf, linkTo, refusalOf, silenceOf, tag, version } from "./parts.js";
import { Table } from "./table.js";

const keyOf = (agent) => `${agent.id} ${agent.customer}`;

function nodesOf({ tunnels }) {
  return [...shortNames(tunnels.map((tunnel) => tunnel.node), 14).values()].join(" ");
}

function originOf({ cluster, namespace }) {
  const line = (label, text) => make("div", {}, make("span", { class: "muted", text: `${label} ` }), make("span", { text }));
  return cluster ? [line("cluster", cluster), line("namespace", namespace)] : "–";
}

function ownerOf(agent) {
  // This column is too narrow for labels.
  if (agent.cluster) {
    const title = ["Cluster and namespace", agent.tokenSubject, agent.tokenExpiresAt && expiry(agent.tokenExpiresAt)].filter(Boolean).join("\n");
    return [make("div", { title, text: agent.cluster }), make("div", { class: "sub", title, text: agent.namespace }), ...refusalOf(agent.tunnels)];
  }

  const owner = agent.customer ? linkTo("customers", agent.customer) : agent.tokenSubject || "–";
  return agent.tokenExpiresAt ? [owner, make("div", { class: "sub", text: expiry(agent.tokenExpiresAt) })] : owner;
}

const versionOf = ({ software, outdated }) => (outdated ? make("span", { class: "badge", title: outdated, text: version(software) }) : version(software));

const name = {
  name: "Agent",
  kind: "name",
  cell: (agent) => [
    headline(dotStateOf(agent), make("span", { class: "mono", text: agent.name || agent.id }), ...(agent.state === "open" ? [] : [tag(agent.state)])),
    make("div", { class: "reason mono", text: agent.address }),
    ...hostsOf(agent.tunnels),
    ...silenceOf(agent),
  ],
};
const facts = [
  { name: "Version", cell: versionOf },
  { name: "Round trip", kind: "number", cell: (agent) => milliseconds(agent.roundTripMilliseconds) },
  { name: "Network", cell: (agent) => lineOf(agent.tunnels) },
  { name: "Tunnels to", cell: nodesOf },
  { name: "Age", kind: "number", cell: (agent) => duration(agent.ageSeconds) },
];

/** The agents of all nodes. */
export const agentTable = () => new Table("Agents", [
  name, { name: "Belongs to", kind: "wrap", cell: ownerOf },
  { name: "Endpoints", kind: "number", cell: endpointCount },
  ...facts], keyOf);

/** The agents of one customer. */
export const customerAgents = () => new Table("Agents", [name, ...facts], keyOf, "lines");

/** The agents of one endpoint. */
export const endpointAgents = () => new Table("Agents", [
  { name: "Agent", kind: "mono wrap", cell: (agent) => [agent.name || agent.id, ...silenceOf(agent)] },
  { name: "Runs in", kind: "wrap", cell: originOf },
  { name: "Token subject", kind: "mono wrap", cell: (agent) => agent.tokenSubject || "–" },
  { name: "Address", kind: "mono wrap", cell: (agent) => agent.address },
  { name: "Tunnels to", kind: "mono wrap", cell: nodesOf },
], keyOf, "agents");
