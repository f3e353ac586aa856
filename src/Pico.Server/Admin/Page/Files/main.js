// The page: what it follows, and who shows it.
//
//   /status ─▶ problems, totals, nodes, endpoints             (again when search, filter, sort or page change)
//   /status/clusters, /customers, /agents, /tunnels ─▶ a tab  (while it is shown)
//   /status/events ─▶ events
//
// The URL says what is shown: #/customers, #/customers/acme, #/endpoints/acme-db, #/agents, #/tunnels, #/codes/upstream_timeout.
// #/clusters/store-17 shows only that workload cluster, and #/agents/store-17 its agents.

import { agentTable } from "./agents.js";
import { Cluster } from "./cluster.js";
import { causeOptions, customerTable } from "./customers.js";
import { Details } from "./details.js";
import { find, setAttribute, setText } from "./dom.js";
import { Endpoints } from "./endpoints.js";
import { Events } from "./events.js";
import { keepFocus } from "./focus.js";
import { clock, number } from "./format.js";
import { follow, token } from "./live.js";
import { shortNames } from "./names.js";
import { loadCodes, setClock } from "./parts.js";
import { Problems, summaryOf } from "./problems.js";
import { PagedTable } from "./table.js";
import { startTheme } from "./theme.js";
import { Totals } from "./totals.js";
import { tunnelTable } from "./tunnels.js";
import { workloadTable } from "./workloads.js";

const patience = 150; // after the last key of a search
const tabs = ["clusters", "customers", "agents", "endpoints", "tunnels"];

startTheme();
keepFocus();
find("customer-cause").append(...causeOptions());
const problems = new Problems();
const totals = new Totals();
const cluster = new Cluster();
const details = new Details((path) => pathOf(path, scope()), () => history.pushState(null, "", `#/${tab}`));
const endpoints = new Endpoints(followStatus);
const events = new Events(find("events"));
const lists = {
  clusters: new PagedTable(find("clusters"), workloadTable(), { all: "There are no workload clusters.", filtered: "No matching clusters." }, followList),
  customers: new PagedTable(find("customers"), customerTable(), { all: "There are no customers.", filtered: "No matching customers." }, followList),
  agents: new PagedTable(find("agents"), agentTable(), { all: "No agent is connected.", filtered: "No matching agents." }, followList),
  tunnels: new PagedTable(find("tunnels"), tunnelTable(), { all: "No agent has a tunnel to this server.", filtered: "No matching tunnels." }, followList),
};
const streams = { status: () => {}, list: () => {}, events: () => {} };

let node = ""; // whose own view is shown; empty for the cluster's
let tab = ""; // empty until the URL or the first status decides
let followed = ""; // the tab whose list is followed
let linkedSearch = ""; // what the URL has put into the search field
let needsToken = false; // from a refusal until a token is entered
let shownAt = null; // when the last status came

const search = () => find("search").value.trim();
const scope = () => (node ? { node } : { scope: "cluster" });

function pathOf(path, query) {
  const parameters = new URLSearchParams(Object.entries(query).filter(([, value]) => value !== "" && value !== null));
  return parameters.size ? `${path}?${parameters}` : path;
}

// Ends the stream of that name, and follows `path` instead if there is one.
function restart(name, path, show, handlers = {}) {
  streams[name]();
  streams[name] = !path ? () => {} : follow(path, {
    message: (kind, data) => (kind === "status" ? show(data) : showProblem(data.detail)), problem: refuse, ...handlers,
  });
}

function followStatus() {
  const query = endpoints.query(search());
  const isFiltered = Boolean(query.search || query.state || query.protocol);
  const fail = (problem) => {
    showOutdated("No status");
    refuse(problem);
  };
  restart("status", pathOf("status", { ...query, ...scope() }), null, {
    message: (kind, data) => (kind === "status" ? showStatus(data, isFiltered) : fail({ message: data.detail })), problem: fail,
    lost: () => showOutdated("Reconnecting"),
  });
}

// A tab in the background keeps only the stream for its title: all tabs share a browser's six connections to the node.
function followList() {
  followed = tab || (location.hash ? "" : "customers"); // the likely tab does not wait for the first status
  const list = document.hidden ? null : lists[followed];
  const chosen = (name) => (followed === "customers" ? find(`customer-${name}`).value.trim() : "");
  const state = followed === "clusters" ? find("cluster-state").value : chosen("state");
  const filters = { search: search(), state, cause: chosen("cause"), selector: chosen("selector") };
  const path = list && pathOf(`status/${followed}`, { ...list.query(), ...filters, sort: chosen("sort"), node: followed === "tunnels" ? node : "" });
  // The status clears its own problem with each message, so a wrong selector is told in the list.
  const problem = (refusal) => (refusal.status === 400 ? list.refuse(refusal.message) : refuse(refusal));
  restart("list", path, (page) => list.update(page, Object.values(filters).some(Boolean)), { problem });
}

function followEvents() {
  restart("events", !document.hidden && pathOf("status/events", { limit: 100, level: find("level").value }), (page) => events.update(page.items));
}

function followLists() {
  for (const list of [endpoints, ...Object.values(lists)])
    list.reset();
  followStatus();
  followList();
}

function followAll() {
  followLists();
  followEvents();
  route();
}

function showStatus(status, isFiltered) {
  shownAt = new Date();
  document.body.classList.remove("outdated", "signed-out");
  showConnection("live", "Live");
  find("sign-out").hidden = !token.get();
  find("details-outdated").hidden = true;
  setClock(status.at);
  loadCodes().catch(() => {}); // until then codes are plain text
  showProblem("");
  if (status.cluster) {
    find("tab-clusters").hidden = !status.cluster.workloadClusters && tab !== "clusters";
    setText(find("cluster-count"), number(status.cluster.workloadClusters ?? 0));
    find("tab-customers").hidden = status.cluster.customers === 0 && tab !== "customers";
    setText(find("customer-count"), number(status.cluster.customers));
    setText(find("announcer"), summaryOf(status.cluster, status.totals));
  }

  if (!tab)
    showTab(firstTab(status.cluster));
  for (const view of [problems, totals, cluster])
    view.update(status);
  endpoints.update(status, isFiltered);
  lists[tab]?.redraw();
  details.redraw();
  setText(find("endpoint-count"), number(status.totals.endpoints));
  const tunnels = status.nodes.reduce((sum, each) => sum + each.tunnels, 0);
  const listed = status.totals.tunnels;
  setText(find("tunnel-count"), number(status.cluster ? tunnels : listed));
  const note = `Tunnels on ${status.node}: ${number(listed)} of ${number(tunnels)}. To see the others, choose another server at the top.`;
  setText(find("tunnel-note"), status.nodes.length > 1 ? note : "");
  showNodes(status);
  const count = status.cluster ? status.cluster.problemGroupCount : status.totals.endpointsFailing;
  document.title = `${count ? `(${count}) ` : ""}Pico ${node}`;
}

function firstTab(summary) {
  if (summary?.customers)
    return "customers";
  return summary?.workloadClusters ? "clusters" : "endpoints";
}

// Without a fresh status the page must not say that anything is well. The lists stay, in grey, because they are the last that is known.
function showOutdated(connection) {
  showConnection("lost", connection);
  const headline = "No status from the server";
  const note = shownAt ? `The data below is from ${clock(shownAt)} and may be out of date.` : "";
  document.body.classList.add("outdated");
  problems.showUnknown(headline, note);
  totals.showUnknown();
  setText(find("announcer"), headline);
  setText(find("details-outdated"), `${headline}. ${note}`);
  find("details-outdated").hidden = false;
  document.title = `(?) Pico ${node}`;
}

function showNodes(status) {
  const select = find("node");
  const ids = [...new Set([node, ...status.nodes.filter((n) => n.state !== "left" && n.state !== "failed").map((n) => n.id)])].filter(Boolean).sort();
  if (["", ...ids].join() !== [...select.options].map((o) => o.value).join())
    select.replaceChildren(select.options[0], ...[...shortNames(ids, 28)].map(([id, name]) => new Option(name, id)));
  select.value = node;
}

function showConnection(state, text) {
  setAttribute(find("connection"), "data-state", state);
  setText(find("connection-text"), text);
}

function showProblem(text) {
  setText(find("problem"), text);
  find("problem").hidden = text === "";
}

function refuse(problem) {
  const isOfToken = problem.status === 401 || (problem.status === 403 && token.get() !== null);
  if (!isOfToken) {
    showProblem(problem.message);
    return;
  }

  for (const name of Object.keys(streams))
    restart(name, null);
  details.close();
  needsToken = true;
  document.body.classList.add("signed-out");
  document.title = "Pico";
  showProblem("");
  showConnection("wait", "Not signed in");
  setText(find("announcer"), "");
  setText(find("sign-in-refusal"), problem.message);
  find("sign-in-refusal").hidden = token.get() === null;
  if (!find("sign-in").open)
    find("sign-in").showModal();
}

function showTab(name) {
  if (name === tab)
    return;
  tab = name;
  find(`tab-${name}`).hidden = false;
  for (const each of tabs) {
    setAttribute(find(`tab-${each}`), "aria-selected", String(each === name));
    find(`tab-${each}`).tabIndex = each === name ? 0 : -1;
    find(each).hidden = each !== name;
  }

  for (const filters of document.querySelectorAll("[data-tab]"))
    filters.hidden = filters.dataset.tab !== name;
  if (name !== followed)
    followList();
}

// Shows what the URL names. A dialog opens over the tab that is shown already.
function route() {
  const [, list, name] = location.hash.match(/^#\/([a-z]+)(?:\/([\w.-]+))?$/) ?? [];
  const searches = name ? { clusters: `cluster=${name}`, agents: `cluster=${name}` } : {};
  if (tabs.includes(list) && (!name || !tab || searches[list])) {
    showTab(list);
    linkSearch(searches[list] ?? "");
  }

  if (name && ["customers", "endpoints", "codes"].includes(list))
    details.open(list, name);
  else
    details.close();
}

// A search that a link has set ends with that link. One that was typed stays.
function linkSearch(text) {
  const isTyped = search() !== linkedSearch;
  linkedSearch = text;
  if (search() === text || (isTyped && !text))
    return;
  find("search").value = text;
  followLists();
}

function chooseTab(name) {
  history.pushState(null, "", `#/${name}`);
  route();
}

let typing = 0;
find("search").addEventListener("input", () => {
  clearTimeout(typing);
  typing = setTimeout(followLists, patience);
});
for (const id of ["state", "protocol", "cluster-state", "customer-state", "customer-cause", "customer-selector", "customer-sort"])
  find(id).addEventListener("change", followLists);
for (const name of tabs) {
  find(`tab-${name}`).addEventListener("click", () => chooseTab(name));
  find(`tab-${name}`).addEventListener("keydown", (event) => {
    const step = { ArrowLeft: -1, ArrowRight: 1 }[event.key];
    if (!step)
      return;
    const shown = tabs.filter((each) => !find(`tab-${each}`).hidden);
    chooseTab(shown.at((shown.indexOf(name) + step) % shown.length));
    find(`tab-${tab}`).focus();
  });
}

find("level").addEventListener("change", followEvents);
find("node").addEventListener("change", () => {
  node = find("node").value;
  const offline = find("state").querySelector("[value=offline]"); // one node's own view has none
  if (node && offline.selected)
    find("state").value = "";
  offline.disabled = Boolean(node);
  followAll();
});
// A browser lets Escape close any dialog in the end, and this one is the only way on.
find("sign-in").addEventListener("close", () => needsToken && find("sign-in").showModal());
find("sign-in-form").addEventListener("submit", () => {
  needsToken = false;
  token.set(find("token").value.trim());
  find("token").value = "";
  followAll();
});
find("sign-out").addEventListener("click", () => {
  token.forget();
  location.reload(); // so that no data stays in the page
});
// The URL's fragment holds the chosen tab, so the link must not replace it.
find("skip").addEventListener("click", (event) => {
  event.preventDefault();
  find("lists").focus();
});
addEventListener("hashchange", route);
document.addEventListener("visibilitychange", () => {
  followList();
  followEvents();
});

followAll();
