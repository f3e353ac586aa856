// The page: what it polls, and who shows it.
//
//   /status ─▶ problems, totals, nodes, endpoints             (again when search, filter, sort or page change)
//   /status/clusters, /customers, /agents, /tunnels ─▶ a tab  (while it is shown)
//   /status/events ─▶ events
//
// The URL says what is shown: #/customers, #/customers/acme, #/endpoints/acme-db, #/agents, #/tunnels, #/codes/upstream_timeout.
// #/clusters/store-17 shows only that workload cluster, and #/agents/store-17 its agents. #/customers?state=offline&cause=departed sets a list's filters.

import { agentTable } from "./agents.js";
import { Cluster } from "./cluster.js";
import { causeOptions, customerTable } from "./customers.js";
import { Details } from "./details.js";
import { find, setAttribute, setText } from "./dom.js";
import { Endpoints } from "./endpoints.js";
import { Events } from "./events.js";
import { keepFocus } from "./focus.js";
import { clock, number } from "./format.js";
import { poll, stop, token, watchViews } from "./live.js";
import { shortNames } from "./names.js";
import { loadCodes, setClock } from "./parts.js";
import { Problems, summaryOf } from "./problems.js";
import { PagedTable } from "./table.js";
import { startTheme } from "./theme.js";
import { Totals } from "./totals.js";
import { tunnelTable } from "./tunnels.js";
import { workloadTable } from "./workloads.js";

const patience = 150; // after the last key of a search
const titlePeriod = 60_000; // a hidden page shows only its title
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
const filterIds = {
  clusters: { state: "cluster-state" },
  customers: { state: "customer-state", cause: "customer-cause", selector: "customer-selector" },
  endpoints: { state: "state", protocol: "protocol" },
};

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

function followStatus() {
  const query = endpoints.query(search());
  const isFiltered = Boolean(query.search || query.state || query.protocol);
  poll("status", pathOf("status", { ...query, ...scope() }), (status) => showStatus(status, isFiltered), { hiddenPeriod: titlePeriod });
}

function followList() {
  followed = tab || (location.hash ? "" : "customers"); // the likely tab does not wait for the first status
  const list = lists[followed];
  if (!list) {
    stop("list");
    return;
  }

  const chosen = Object.entries(filterIds[followed] ?? {}).map(([name, id]) => [name, find(id).value.trim()]);
  const filters = { search: search(), ...Object.fromEntries(chosen) };
  const sort = followed === "customers" ? find("customer-sort").value : "";
  const path = pathOf(`status/${followed}`, { ...list.query(), ...filters, sort, node: followed === "tunnels" ? node : "" });
  poll("list", path, (page) => list.update(page, Object.values(filters).some(Boolean)), { refused: (problem) => list.refuse(explain(problem)) });
}

function followEvents() {
  poll("events", pathOf("status/events", { limit: 100, level: find("level").value }), (page) => events.update(page.items));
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
  find("sign-out").hidden = !token.get();
  setClock(status.at);
  loadCodes().catch(() => {}); // until then codes are plain text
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

// "Live" covers every view on the screen.
function showFreshness(views) {
  if (needsToken)
    return;
  const failed = views.filter((view) => view.problem);
  const refusal = failed.find(({ problem }) => problem.status === 401 || (problem.status === 403 && token.get() !== null));
  if (refusal) {
    askForToken(refusal.problem);
    return;
  }

  const ofStatus = failed.find((view) => view.name === "status");
  const first = ofStatus ?? failed[0];
  const parts = [...new Set(failed.map((view) => view.name.split("/")[0]))];
  const text = first ? `${ofStatus ? "" : `Out of date: ${parts.join(", ")}. `}${explain(first.problem)}` : "";
  for (const id of ["problem", "details-outdated"]) {
    setText(find(id), text);
    find(id).hidden = text === "";
  }

  for (const [name, id] of [["list", "lists"], ["events", "events"], ["details", "details-body"]])
    find(id).classList.toggle("stale", parts.includes(name));
  if (ofStatus)
    showOutdated(ofStatus.problem);
  if (first)
    showConnection("lost", "Reconnecting");
  else if (views.some((view) => view.isWaiting))
    showConnection("wait", shownAt ? "Updating" : "Connecting");
  else
    showConnection("live", "Live");
}

const explain = ({ code, message }) => (code === "unknown_node" ? `Server ${node} is not running. Choose another one at the top.` : message);

// Without a fresh status the page must not say that anything is well. The lists stay, in grey, because they are the last that is known.
function showOutdated(problem) {
  find("problem").hidden = problem.status === 0; // without an answer, the headline says it all
  const headline = "No status from the server";
  const note = shownAt ? `The data below is from ${clock(shownAt)} and may be out of date.` : "";
  document.body.classList.add("outdated");
  problems.showUnknown(headline, note);
  totals.showUnknown();
  setText(find("announcer"), headline);
  find("details-outdated").prepend(`${headline}. ${note} `);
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

function askForToken(problem) {
  needsToken = true;
  stop();
  details.close();
  document.body.classList.add("signed-out");
  document.title = "Pico";
  find("problem").hidden = true;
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
  if (needsToken)
    return;
  const [, list, name, filters] = location.hash.match(/^#\/([a-z]+)(?:\/([\w.-]+)|\?(.*))?$/) ?? [];
  const searches = name ? { clusters: `cluster=${name}`, agents: `cluster=${name}` } : {};
  if (tabs.includes(list) && (!name || !tab || searches[list])) {
    showTab(list);
    linkSearch(searches[list] ?? "");
  }

  if (filters !== undefined && filterIds[list])
    linkFilters(list, new URLSearchParams(filters));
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

// The link of a group lists its members, whatever was searched for before. The filters can then change, so the URL does not keep them.
function linkFilters(list, filters) {
  for (const [name, id] of Object.entries(filterIds[list])) {
    find(id).value = filters.get(name) ?? "";
    find(id).value ||= ""; // not every problem's state or cause is an option
  }

  find("search").value = "";
  history.replaceState(null, "", `#/${list}`);
  followLists();
  find("lists").focus();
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
for (const id of [...Object.values(filterIds).flatMap(Object.values), "customer-sort"])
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
  token.set(find("token").value.trim().replace(/^(authorization:\s*)?bearer\s+/i, ""));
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

watchViews(showFreshness);
followAll();
