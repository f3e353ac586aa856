import { find, make, setAttribute, setText } from "./dom.js";
import { counted, number, rate, share } from "./format.js";
import { shortNames } from "./names.js";
import { isBalancerDown, statesOf } from "./problems.js";
import { Spark } from "./spark.js";

const listOf = (counts) => Object.entries(counts).filter(([, count]) => count).map(([state, count]) => `${number(count)} ${state}`).join(", ");

/** The figures at the top. */
export class Totals {
  #boxes = {};

  constructor() {
    const parent = find("totals");
    for (const [key, name, spark] of [
      ["clusters", "Clusters", null], ["customers", "Customers", null], ["endpoints", "Endpoints", null], ["nodes", "Servers", null],
      ["rate", "Requests/s", ""], ["errors", "Errors", "bad"], ["flight", "In flight", ""]]) {
      const box = { value: make("span", { class: "value", text: "–" }), note: make("span", { class: "note" }), spark: spark === null ? null : new Spark(spark) };
      box.element = make("div", { class: "total" }, make("span", { class: "name", text: name }), box.value, ...(box.spark ? [box.spark.element] : []), box.note);
      box.element.hidden = key === "clusters" || key === "customers";
      parent.append(box.element);
      this.#boxes[key] = box;
    }
  }

  update(status) {
    const { totals, nodes, cluster } = status;
    const isCutOff = isBalancerDown(cluster);
    const unlessCutOff = (note) => (isCutOff ? "see above" : note);
    this.#boxes.clusters.element.hidden = !cluster?.workloadClusters;
    if (cluster?.workloadClusters) {
      const note = listOf({ offline: cluster.workloadClustersOffline, invalid: cluster.workloadClustersInvalid });
      this.#set("clusters", number(cluster.workloadClusters), note || unlessCutOff("no outages"), null, note ? "bad" : "");
    }

    this.#boxes.customers.element.hidden = !cluster?.customers;
    if (cluster) {
      const { customersOffline: offline, customersDegraded: degraded, customersWithOldAgents: old } = cluster;
      const note = listOf({ offline, degraded, "with old agents": old }) || unlessCutOff("none offline");
      this.#set("customers", number(cluster.customers), note, null, offline ? "bad" : degraded ? "warn" : "");
    }

    this.#set("rate", rate(totals.requestsPerSecond), `${counted(totals.clientConnections, "client connection", "client connections")}`, totals.requestsPerSecond);
    this.#set("errors", share(totals.errorsPerSecond, totals.requestsPerSecond), `${rate(totals.errorsPerSecond)} per second`, totals.errorsPerSecond,
      totals.errorsPerSecond > totals.requestsPerSecond * 0.01 ? "bad" : "");
    const states = { offline: cluster?.endpointsOffline, ...statesOf(totals) };
    this.#set("endpoints", number(totals.endpoints), listOf(states) || unlessCutOff("all healthy"), null,
      states.offline || totals.endpointsFailing ? "bad" : states.degraded ? "warn" : "");
    this.#set("flight", number(totals.requestsInFlight), "", totals.requestsInFlight);
    const tunnels = counted(nodes.reduce((sum, n) => sum + n.tunnels, 0), "tunnel", "tunnels");
    const names = shortNames(nodes.map((n) => n.id), 14);
    const unready = nodes.filter((n) => n.state !== "ready");
    this.#set("nodes", number(totals.nodes),
      unready.length === 0 ? `all ready${isCutOff ? "" : `, ${tunnels}`}` : unready.map((n) => `${names.get(n.id)} ${n.state}`).join(", "),
      null, unready.some((n) => n.state === "failed") ? "bad" : unready.length ? "warn" : "");
  }

  /** Clears the figures while there is no status. */
  showUnknown() {
    for (const key of Object.keys(this.#boxes))
      this.#set(key, "–", "unknown");
  }

  #set(key, value, note, figure = null, level = "") {
    const box = this.#boxes[key];
    setText(box.value, value);
    setText(box.note, note);
    setAttribute(box.element, "data-level", level || null);
    if (figure !== null)
      box.spark.add(figure);
  }
}
