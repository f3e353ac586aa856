import { find, KeyedList, make, setAttribute, setText } from "./dom.js";
import { clock, counted, duration, number } from "./format.js";
import { mapOf } from "./map.js";

const mostOnMap = 40;

/** The nodes, by zone, and a map of the links from the one that is asked. */
export class Cluster {
  #zones = new KeyedList(find("zones"), (zone) => zone.name, (zone) => zoneRow(zone));
  #shape = "";

  update(status) {
    const { nodes } = status;
    const most = Math.max(1, ...nodes.map((n) => n.tunnels));
    const byZone = new Map();
    for (const node of nodes)
      byZone.set(node.zone, [...(byZone.get(node.zone) ?? []), { ...node, most, at: status.at }]);
    const zones = [...byZone].map(([name, all]) => ({ name, nodes: all })).sort((a, b) => a.name.localeCompare(b.name));
    this.#zones.update(zones);
    const links = nodes.filter((n) => n.link === "down" && n.state !== "left" && n.state !== "failed").length;
    setText(find("cluster-summary"), nodes.length === 1 && !status.gossip
      ? "Single server (no cluster)"
      : `${counted(nodes.length, "server", "servers")} in ${counted(zones.length, "zone", "zones")}`
        + (links ? `, ${counted(links, "link down", "links down")}` : ""));
    this.#draw(nodes);
  }

  // Drawn only when nodes or links change, since a screen reader announces each new map.
  #draw(nodes) {
    const shape = nodes.map((n) => `${n.id}/${n.state}/${n.link}`).join();
    if (shape === this.#shape)
      return;
    this.#shape = shape;
    const map = find("map");
    map.replaceChildren();
    if (nodes.length > 1 && nodes.length <= mostOnMap)
      map.append(mapOf(nodes));
  }
}

function zoneRow(first) {
  const list = make("ul");
  const title = make("h3");
  const element = make("div", { class: "zone" }, title, list);
  const nodes = new KeyedList(list, (node) => `${node.id} ${node.startedAt}`, nodeRow);
  return {
    element,
    update: (zone) => {
      setText(title, zone.name ? `Zone ${zone.name}` : first.name ? first.name : "No zone");
      nodes.update(zone.nodes);
    },
  };
}

function nodeRow() {
  const id = make("span", { class: "id mono" });
  const tag = make("span", { class: "tag" });
  const facts = make("p", { class: "facts" });
  const more = make("p", { class: "facts" });
  const meter = make("meter", { min: 0, "aria-label": "Tunnels" });
  const element = make("li", { class: "node" }, make("div", { class: "top" }, make("span", { class: "dot", "aria-hidden": "true" }), id, tag), facts, more, meter);
  const top = element.firstElementChild;
  return {
    element,
    update: (node) => {
      const isSelf = node.link === "self";
      setText(id, node.id);
      setAttribute(id, "title", `${node.id} ${node.software} ${node.address}`.trim());
      setText(tag, node.state);
      setAttribute(tag, "data-state", node.state);
      setAttribute(top, "data-state", node.state);
      setText(facts, node.lingering
        ? `waiting for ${counted(node.lingering.sessions, "connection", "connections")} until ${clock(new Date(node.lingering.until))}`
        : node.state === "starting" && node.reason ? node.reason
        : `${counted(node.tunnels, "tunnel", "tunnels")} · ${counted(node.endpoints, "endpoint", "endpoints")}`);
      const age = node.startedAt ? `up ${duration((new Date(node.at) - new Date(node.startedAt)) / 1000)}` : "";
      const link = isSelf ? "this server" : node.link === "none" ? "link not needed yet" : `link ${node.link}`;
      setText(more, [link, age].filter(Boolean).join(" · "));
      element.classList.toggle("self", isSelf);
      meter.max = node.most;
      meter.value = node.tunnels;
      setAttribute(meter, "title", `${number(node.tunnels)} of ${number(node.most)}`);
    },
  };
}
