import { make } from "./dom.js";
import { bytes, duration, milliseconds, number } from "./format.js";
import { dotStateOf, endpointCount, expiry, headline, hostsOf, lineOf, refusalOf, silenceOf, tag } from "./parts.js";
import { Table } from "./table.js";

const columns = [
  {
    name: "Agent",
    kind: "name",
    cell: (tunnel) => [
      headline(dotStateOf(tunnel), make("span", { class: "mono", title: `${tunnel.agentId} ${tunnel.software}`, text: tunnel.agentName || tunnel.agentId })),
      make("div", { class: "reason mono", text: [tunnel.address, tunnel.zone].filter(Boolean).join(" · ") }),
      ...hostsOf([tunnel]),
      ...silenceOf(tunnel),
    ],
  },
  { name: "State", cell: (tunnel) => tag(tunnel.state) },
  { name: "Round trip", kind: "number", cell: (tunnel) => milliseconds(tunnel.roundTripMilliseconds) },
  { name: "Network", cell: (tunnel) => lineOf([{ resumes: 0, ...tunnel }]) },
  { name: "Streams", kind: "number", cell: (tunnel) => number(tunnel.streams) },
  { name: "In", kind: "number", cell: (tunnel) => bytes(tunnel.bytesReceived) },
  { name: "Out", kind: "number", cell: (tunnel) => bytes(tunnel.bytesSent) },
  { name: "Endpoints", kind: "number", cell: endpointCount },
  { name: "Age", kind: "number", cell: (tunnel) => duration(tunnel.ageSeconds) },
  { name: "Token", cell: tokenOf },
];

/** The tunnels that end at one node. */
export const tunnelTable = () => new Table("Tunnels", columns, (tunnel) => tunnel.number);

function tokenOf(tunnel) {
  const text = [tunnel.tokenSubject, tunnel.tokenExpiresAt && expiry(tunnel.tokenExpiresAt)].filter(Boolean).join(", ") || "–";
  return [make("span", { title: tunnel.tokenFingerprint, text }), ...refusalOf([tunnel])];
}
