import { make } from "./dom.js";
import { counted, number } from "./format.js";
import { age, dot, urlOf, version } from "./parts.js";
import { Table } from "./table.js";

const mostEndpoints = 4;

const columns = [
  { name: "Cluster", kind: "name", cell: nameOf },
  { name: "Endpoints", kind: "chips", cell: endpointsOf },
  { name: "Agents", kind: "number", cell: agentsOf },
  { name: "Version", cell: ({ software }) => (software.length ? software.slice(0, 3).map((each) => make("div", { text: version(each) })) : "–") },
  { name: "State", kind: "seen", cell: stateOf },
];

/** The workload clusters, as the server orders them: problems first. */
export const workloadTable = () => new Table("Workload clusters", columns, (cluster) => cluster.name);

function nameOf({ name, reason, warning, isProblem }) {
  return [
    make("div", { class: "line" }, make("span", { class: "link", title: name, text: name })),
    ...(reason ? [make("div", { class: isProblem ? "sub why" : "sub", text: reason })] : []),
    ...(warning ? [make("div", { class: "sub caution", text: warning })] : []),
  ];
}

function endpointsOf({ endpoints, endpointCount }) {
  if (endpointCount === 0)
    return "–";
  const chips = endpoints.slice(0, mostEndpoints).map((id) => make("a", { class: "pill", href: urlOf("endpoints", id), text: id }));
  return endpointCount > mostEndpoints ? [...chips, `+${number(endpointCount - mostEndpoints)}`] : chips;
}

function agentsOf({ name, agents }) {
  return agents ? make("a", { class: "pill", href: urlOf("agents", name), title: `The agents of ${name}`, text: counted(agents, "agent", "agents") }) : "–";
}

function stateOf({ state, since, isProblem }) {
  const isPending = state === "offline" && !isProblem;
  const unknown = state === "offline" ? "not seen yet" : "";
  return [
    make("div", { class: "line", "data-state": isPending ? null : state }, dot(), state[0].toUpperCase() + state.slice(1)),
    make("div", { class: "sub", text: since ? `for ${age(since)}` : unknown }),
  ];
}
