import { customerAgents, endpointAgents } from "./agents.js";
import { CustomerConnections } from "./connections.js";
import { find, make, setChildren, setText } from "./dom.js";
import { reasonOf } from "./endpoints.js";
import { Events } from "./events.js";
import { bytes, milliseconds, number, rate, share } from "./format.js";
import { poll, stop } from "./live.js";
import { age, ago, expiry, explained, headline, linkTo, tag } from "./parts.js";
import { Table } from "./table.js";

const mostRows = 200;
const mostEvents = 8;
const ofTables = { period: 3000 }; // for these, the server asks all others for their tunnels, events or connections

/** One customer, endpoint or error code in a dialog, which follows it while it is open. `pathOf(path, query)` adds the chosen node. */
export class Details {
  #dialog = find("details");
  #body = find("details-body");
  #pathOf;
  #isFollowing = false;

  constructor(pathOf, onClosed) {
    this.#pathOf = pathOf;
    find("details-close").addEventListener("click", () => this.#dialog.close());
    // The event comes late: by then the dialog may show the next thing.
    this.#dialog.addEventListener("close", () => {
      if (this.#dialog.open || !this.#isFollowing)
        return;
      this.#stop();
      onClosed();
      // The link that opened the dialog may be gone, and a URL can open it too.
      if (document.activeElement === document.body || this.#dialog.contains(document.activeElement))
        find("lists").focus({ preventScroll: true });
    });
  }

  open(list, name) {
    this.#stop();
    setText(find("details-title"), name);
    this.#say("Loading");
    if (!this.#dialog.open)
      this.#dialog.showModal();
    this.#isFollowing = true;
    if (list === "customers")
      this.#customer(name);
    else if (list === "endpoints")
      this.#endpoint(name);
    else
      this.#code(name);
  }

  close() {
    this.#stop();
    this.#dialog.close();
  }

  #stop() {
    this.#isFollowing = false;
    stop("details");
  }

  #say(text) {
    setChildren(this.#body, make("p", { class: "empty", text }));
  }

  // `show` returns false if the subject does not exist.
  #follow(path, parts, show, agents, query) {
    const events = new Events(make("ol", { class: "events", "aria-label": "Recent events" }));
    const draw = (data) => {
      if (show(data) !== false && !parts[0].isConnected)
        this.#body.replaceChildren(...parts, events.element);
    };
    poll("details", path, draw, { refused: (problem) => this.#say(problem.message) });
    poll("details/agents", `status/agents?${new URLSearchParams({ ...query, limit: mostRows })}`, (page) => agents.update(page.items), ofTables);
    poll("details/events", `status/events?${new URLSearchParams({ ...query, limit: mostEvents })}`, (page) => events.update(page.items), ofTables);
  }

  #customer(name) {
    const figures = make("dl", { class: "figures" });
    const [endpoints, agents] = [new Table("Endpoints", permittedColumns, (endpoint) => endpoint.id, "permitted"), customerAgents()];
    const show = ({ items: [customer] }) => {
      if (!customer) {
        this.#say(`Customer ${name} not found.`);
        return false;
      }

      setFigures(figures, customerFigures(customer));
      endpoints.update(customer.endpoints.map((endpoint) => (endpoint.reason === customer.reason ? { ...endpoint, reason: null } : endpoint)));
    };
    const query = { customer: name };
    const connections = new CustomerConnections(name);
    const parts = [figures, endpoints.element, agents.element, ...connections.elements];
    this.#follow(`status/customers?${new URLSearchParams(query)}`, parts, show, agents, query);
    poll("details/connections", connections.path, (page) => connections.update(page), ofTables);
  }

  #endpoint(id) {
    const figures = make("dl", { class: "figures" });
    const agents = endpointAgents();
    const nodes = new Table("By server", nodeColumns, (node) => node.node);
    const settings = new Table("Effective settings", settingColumns, (setting) => `${setting.name} ${setting.value}`, "settings");
    const upstreams = new Table("Upstreams", upstreamColumns, (upstream) => upstream.place);
    const show = (endpoint) => {
      setFigures(figures, endpointFigures(endpoint));
      nodes.update(endpoint.nodes?.length > 1 ? endpoint.nodes : []);
      settings.update(endpoint.settings ?? []);
      upstreams.update(endpoint.upstreams.slice(0, mostRows).map((upstream, place) => ({ ...upstream, place })));
    };
    const parts = [figures, ...[nodes, agents, settings, upstreams].map((table) => table.element)];
    this.#follow(this.#pathOf(`status/endpoints/${encodeURIComponent(id)}`), parts, show, agents, { endpoint: id });
  }

  #code(name) {
    poll("details", "status/codes", ({ items }) => {
      const code = items.find((item) => item.code === name);
      if (!code) {
        this.#say(`Unknown error code ${name}.`);
        return;
      }

      setChildren(this.#body, make("div", { class: "prose" }, make("h3", { text: `${code.status}: ${code.title}` }), make("p", { text: code.detail }),
        make("p", { class: "muted", text: `For details, see runbook.md#${name}. Run "pico status check ID" to find the failing step.` })));
    });
  }
}

// Each figure is [name, value, isWide]; one without a value is left out.
function setFigures(list, figures) {
  const shown = figures.filter(([, value]) => value);
  while (list.childElementCount > shown.length)
    list.lastElementChild.remove();
  shown.forEach(([name, value, isWide], i) => {
    const figure = list.children[i] ?? list.appendChild(make("div", {}, make("dt"), make("dd")));
    figure.classList.toggle("wide", Boolean(isWide));
    setText(figure.firstElementChild, name);
    setChildren(figure.lastElementChild, value);
  });
}

const departure = (last) => last && [`${last.agent} (${last.software}) at ${last.address}, `, ago(last.silentSince ?? last.at)];

function customerFigures(customer) {
  const { since, lastRefusal: refusal, agents } = customer;
  const lastHeardAt = customer.silentSince ?? customer.lastHeardAt;
  const from = refusal && [`From ${refusal.address}, `, ago(refusal.at)];
  return [
    ["State", headline(customer.state, customer.state)],
    agents.length && !lastHeardAt
      ? ["Connected for", age(since)]
      : ["Last seen", lastHeardAt ? ago(lastHeardAt) : customer.state === "offline" && "not yet"],
    ["Degraded for", !lastHeardAt && customer.degradedSince && age(customer.degradedSince)],
    ["Requests/s", rate(customer.requestsPerSecond)], ["Errors", share(customer.errorsPerSecond, customer.requestsPerSecond)],
    ["Secret", customer.expiresAt ? expiry(customer.expiresAt) : "no expiry"],
    ["Received", bytes(customer.bytesReceived ?? 0)], ["Sent", bytes(customer.bytesSent ?? 0)], ["Connections", number(customer.connections ?? 0)],
    ["Why", customer.reason && explained(customer.reason), true],
    ...(customer.warnings ?? []).map((warning) => ["Warning", warning.reason, true]),
    ["Labels", Object.entries(customer.labels ?? {}).map(([key, value]) => `${key}=${value}`).sort().join(", "), true],
    ["Last agent", agents.length === 0 && departure(customer.lastSeen), true],
    ["Last refusal", refusal && (refusal.reason === customer.reason ? from : [...from, ": ", ...explained(refusal.reason)]), true],
    ...customer.problems.map((problem) => ["PicoCustomer error", problem, true]),
  ];
}

const servingCluster = ({ name, agents }) => `${name} with ${number(agents)} ${agents === 1 ? "agent" : "agents"}`;

function endpointFigures(endpoint) {
  const reason = reasonOf(endpoint);
  return [
    ["State", headline(endpoint.state, endpoint.state)], ["Protocol", endpoint.protocol], ["Requests/s", rate(endpoint.requestsPerSecond)],
    ["Errors", share(endpoint.errorsPerSecond, endpoint.requestsPerSecond)], ["Median", milliseconds(endpoint.medianMilliseconds)],
    ["p99", milliseconds(endpoint.p99Milliseconds)], ["In flight", number(endpoint.inFlight)],
    ["Customer", endpoint.customer && linkTo("customers", endpoint.customer), true],
    ["Workload cluster", endpoint.workloadCluster && linkTo("clusters", endpoint.workloadCluster), true],
    ["Clients", endpoint.clients && (endpoint.clients.join(", ") || "none"), true],
    ["Clusters", endpoint.clusters?.map(servingCluster).join(", "), true],
    ["Why", reason && explained(reason), true], ["Last agent", departure(endpoint.outage?.lastSeen), true],
    ["Agent's reason", endpoint.overloadReason, true],
    ...(endpoint.warnings ?? []).map((warning) => ["Warning", warning.reason, true]),
  ];
}

const permittedColumns = [
  { name: "Endpoint", kind: "name", cell: (endpoint) => headline(endpoint.state, linkTo("endpoints", endpoint.id)) },
  { name: "State", cell: (endpoint) => tag(endpoint.state) },
  { name: "Protocol", cell: (endpoint) => endpoint.protocol || "any" },
  { name: "Access", cell: (endpoint) => (endpoint.isPublic ? "public" : "private") },
  { name: "Why", kind: "wrap", cell: (endpoint) => explained(endpoint.reason ?? "–") },
];
const nodeColumns = [
  { name: "Server", kind: "mono wrap", cell: (node) => node.node }, { name: "State", cell: (node) => tag(node.state) },
  { name: "Requests/s", kind: "number", cell: (node) => rate(node.requestsPerSecond) },
  { name: "Errors", kind: "number", cell: (node) => share(node.errorsPerSecond, node.requestsPerSecond) },
  { name: "p99", kind: "number", cell: (node) => milliseconds(node.p99Milliseconds) },
];
const settingColumns = [
  { name: "Setting", kind: "mono", cell: (setting) => setting.name }, { name: "Value", kind: "wrap", cell: (setting) => setting.value },
  { name: "Source", kind: "mono", cell: (setting) => setting.source },
];
const upstreamColumns = [
  { name: "Upstream", kind: "wrap", cell: (upstream) => upstream.description }, { name: "Server", kind: "mono", cell: (upstream) => upstream.nodeId },
  { name: "State", cell: (upstream) => tag(upstream.state) }, { name: "Count", kind: "number", cell: (upstream) => number(upstream.count) },
  { name: "In flight", kind: "number", cell: (upstream) => number(upstream.outstanding) },
];
