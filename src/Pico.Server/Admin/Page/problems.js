import { find, KeyedList, make, setAttribute, setChildren, setText } from "./dom.js";
import { counted, number } from "./format.js";
import { age, explained, headline, linkTo, tag } from "./parts.js";

const lists = { customer: "customers", endpoint: "endpoints", port: "endpoints" };

const keyOf = ({ kind, name, reason, state }) => `${kind} ${name} ${kind === "port" ? reason : state}`;

/** What is wrong in the cluster, or that nothing is. One node's own view has no such panel. */
export class Problems {
  #rows = new KeyedList(find("problem-list"), keyOf, rowOf);

  update({ cluster, totals }) {
    find("problems").hidden = !cluster;
    if (!cluster)
      return;
    const isBad = cluster.problems.some((problem) => problem.state !== "degraded" && problem.state !== "warning");
    setAttribute(find("problems-head"), "data-state", cluster.problemCount === 0 ? "healthy" : isBad ? "failing" : "degraded");
    setText(find("problems-title"), summaryOf(cluster, totals));
    this.#rows.update(cluster.problems);
    const more = cluster.problemCount - cluster.problems.length;
    setText(find("problems-more"), more > 0 ? `${number(more)} more are at the top of the lists below.` : "");
    find("problems-more").hidden = more <= 0;
  }
}

/** One sentence on what is wrong. */
export function summaryOf(cluster, totals) {
  if (cluster.problemCount === 0)
    return totals.endpoints > 0 ? "Everything works" : cluster.customers ? "No customer has an active endpoint" : "No agent has registered an endpoint yet";
  const parts = [
    cluster.customersOffline && counted(cluster.customersOffline, "customer is offline", "customers are offline"),
    cluster.customersDegraded && counted(cluster.customersDegraded, "customer has trouble", "customers have trouble"),
    !cluster.customers && cluster.endpointsOffline && counted(cluster.endpointsOffline, "endpoint is offline", "endpoints are offline"),
    !cluster.customersDegraded && totals.endpointsFailing && counted(totals.endpointsFailing, "endpoint fails", "endpoints fail"),
  ].filter(Boolean);
  return parts.join(", ") || counted(cluster.problemCount, "thing needs attention", "things need attention");
}

function nameOf({ kind, name }) {
  if (lists[kind])
    return linkTo(lists[kind], name);
  return kind.endsWith("s") ? make("a", { class: "link", href: `#/${kind}`, text: name }) : make("span", { class: "link", text: name });
}

function rowOf() {
  const [who, state, why] = ["who", "state", "why"].map((kind) => make("div", { class: kind }));
  return {
    element: make("li", {}, who, state, why),
    update: (problem) => {
      setChildren(who, headline(problem.state, nameOf(problem), ...(problem.kind.endsWith("s") ? [] : [make("span", { class: "sub", text: problem.kind })])));
      setChildren(state, [tag(problem.state), problem.since ? ` for ${age(problem.since)}` : ""]);
      setChildren(why, explained(problem.reason ?? ""));
    },
  };
}
