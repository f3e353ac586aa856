import { find, KeyedList, make, setAttribute, setChildren, setText } from "./dom.js";
import { counted, number } from "./format.js";
import { age, explained, headline, linkTo, tag } from "./parts.js";

const lists = { cluster: "clusters", customer: "customers", endpoint: "endpoints", port: "endpoints" };

const groupLists = ["clusters", "customers", "endpoints"];

const keyOf = ({ kind, name, reason, state, count }) => `${kind} ${name} ${state} ${kind === "port" || count > 1 ? reason : ""}`;

/** True while most agents are cut off, which the other figures show only later. */
export const isBalancerDown = (cluster) => cluster?.problemGroups[0]?.cause === "balancer_failed";

/** How many endpoints each filter finds. The server's count of failing ones includes those that are unavailable. */
export const statesOf = ({ endpointsFailing, endpointsUnavailable: unavailable = 0, endpointsDegraded: degraded }) => (
  { unavailable, failing: endpointsFailing - unavailable, degraded });

/** What is wrong in the cluster, or that nothing is. One node's own view has no such panel. */
export class Problems {
  #rows = new KeyedList(find("problem-list"), keyOf, rowOf);

  update({ cluster, totals }) {
    find("problems").hidden = !cluster;
    if (!cluster)
      return;
    const { problemGroups: rows, problemGroupCount: count } = cluster;
    const isBad = rows.some((problem) => problem.state !== "degraded" && problem.state !== "warning");
    setAttribute(find("problems-head"), "data-state", count === 0 ? "healthy" : isBad ? "failing" : "degraded");
    setText(find("problems-title"), summaryOf(cluster, totals));
    this.#rows.update(rows);
    const more = count - rows.length;
    setText(find("problems-more"), more > 0 ? `${number(more)} more not shown here. Problems appear first in the lists below.` : "");
    find("problems-more").hidden = more <= 0;
  }

  /** Replaces the verdict while there is no status, also in one node's view. */
  showUnknown(title, note) {
    find("problems").hidden = false;
    setAttribute(find("problems-head"), "data-state", "failing");
    setText(find("problems-title"), title);
    this.#rows.update([]);
    setText(find("problems-more"), note);
    find("problems-more").hidden = !note;
  }
}

/** One sentence on what is wrong. It leaves out no problem: those that it does not name, it counts. */
export function summaryOf(cluster, totals) {
  const { problemGroups: rows, problemGroupCount: rowCount } = cluster;
  if (isBalancerDown(cluster))
    return `Most agents are unreachable${rowCount > 1 ? `, ${counted(rowCount - 1, "other item needs attention", "other items need attention")}` : ""}`;
  if (rowCount === 0 && totals.endpoints > 0)
    return "Everything is healthy";
  if (rowCount === 0)
    return `Everything is healthy. ${cluster.customers ? "No customer has an active endpoint" : "No agent has registered an endpoint yet"}`;
  const ofClusters = [
    [cluster.workloadClustersOffline, "cluster is offline", "clusters are offline", "cluster", ["offline"]],
    [cluster.workloadClustersInvalid, "cluster is invalid", "clusters are invalid", "cluster", ["invalid"]],
  ].filter(([count]) => count);
  const { failing, unavailable } = statesOf(totals);
  // The counts of endpoints include those of offline clusters, which are no problems of their own.
  const groups = ofClusters.concat(cluster.customers || ofClusters.length
    ? [
      [cluster.customersOffline, "customer is offline", "customers are offline", "customer", ["offline"]],
      [cluster.customersDegraded, "customer is degraded", "customers are degraded", "customer", ["degraded"]],
    ]
    : [
      [cluster.endpointsOffline, "endpoint is offline", "endpoints are offline", "endpoint", ["offline"]],
      [unavailable, "endpoint is unavailable", "endpoints are unavailable", "endpoint", ["unavailable"]],
      [failing, "endpoint is failing", "endpoints are failing", "endpoint", ["failing"]],
    ]).filter(([count]) => count);
  const isNamed = (problem) => groups.some(([, , , kind, states]) => problem.kind.startsWith(kind) && states.includes(problem.state));
  // The list has only the first problems, and one of them can stand for many customers. So each of these two counts can be too low.
  const others = Math.max(
    rows.filter((problem) => !isNamed(problem)).length,
    rowCount - groups.reduce((sum, [count]) => sum + count, 0));
  const parts = groups.map(([count, one, many]) => counted(count, one, many));
  const more = parts.length ? "other " : "";
  return [...parts, others && counted(others, `${more}item needs attention`, `${more}items need attention`)].filter(Boolean).join(", ");
}

function nameOf({ kind, name, state, cause }) {
  if (lists[kind])
    return linkTo(lists[kind], name);
  const href = `#/${kind}?${new URLSearchParams({ state, cause: cause ?? "" })}`;
  return groupLists.includes(kind) ? make("a", { class: "link", href, text: name }) : make("span", { class: "link", text: name });
}

function rowOf() {
  const [who, state, why] = ["who", "state", "why"].map((kind) => make("div", { class: kind }));
  return {
    element: make("li", {}, who, state, why),
    update: (problem) => {
      const isGroup = problem.count > 1 || problem.kind.endsWith("s");
      const kind = problem.kind === "node" ? "server" : problem.kind;
      setChildren(who, headline(problem.state, nameOf(problem), ...(isGroup ? [] : [make("span", { class: "sub", text: kind })])));
      setChildren(state, [tag(problem.state), problem.since ? ` for ${age(problem.since)}` : ""]);
      setChildren(why, explained(problem.reason ?? ""));
    },
  };
}
