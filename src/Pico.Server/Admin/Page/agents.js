import { make } from "./dom.js";
import { get } from "./live.js";
import { shortNames } from "./names.js";

const mostNodes = 16;
const mostTunnels = 50;
const refresh = 5000;
const patience = 10_000;

/** The agents of one endpoint. A node knows only its own agents by name, so each node that holds a tunnel is asked. */
export class Agents {
  element = make("div", { class: "agents" });
  #endpoint;
  #nodes = null;
  #shown = "";
  #isClosed = false;

  constructor(endpoint) {
    this.#endpoint = endpoint;
  }

  update(upstreams) {
    const isFirst = this.#nodes === null;
    this.#nodes = [...new Set(upstreams.map((u) => u.nodeId))].sort();
    if (isFirst)
      this.#follow();
  }

  close() {
    this.#isClosed = true;
  }

  async #follow() {
    while (!this.#isClosed) {
      this.#show(await Promise.all(this.#nodes.slice(0, mostNodes).map((node) => this.#ask(node))));
      await new Promise((resolve) => setTimeout(resolve, refresh));
    }
  }

  async #ask(node) {
    try {
      const query = new URLSearchParams({ endpoint: this.#endpoint, node, limit: mostTunnels });
      const page = await get(`status/tunnels?${query}`, AbortSignal.timeout(patience));
      return { node, tunnels: page.items, note: page.continue && `Only the first ${mostTunnels} tunnels of ${node} are shown.` };
    } catch (error) {
      return { node, tunnels: [], note: `The agents of ${node} are missing: ${error.message}` };
    }
  }

  #show(answers) {
    const names = shortNames(answers.map((a) => a.node), 14);
    const agents = new Map();
    for (const { node, tunnels } of answers) {
      for (const tunnel of tunnels)
        agents.set(tunnel.agentId, { ...tunnel, nodes: new Set(agents.get(tunnel.agentId)?.nodes).add(names.get(node)) });
    }

    const rows = [...agents.values()]
      .map((a) => [a.agentName || a.agentId, a.tokenSubject || "–", a.address.replace(/:\d+$/, ""), [...a.nodes].join(" ")]).sort();
    const notes = [...answers.map((a) => a.note), this.#nodes.length > mostNodes && `Only the first ${mostNodes} nodes were asked.`].filter(Boolean);
    // An unchanged table stays, so that a name can be selected and copied.
    const shown = JSON.stringify([rows, notes]);
    if (shown !== this.#shown)
      this.element.replaceChildren(tableOf(rows), ...notes.map((text) => make("p", { class: "muted small", text })));
    this.#shown = shown;
  }
}

function tableOf(rows) {
  const columns = ["Agent", "Namespace/account or subject", "Address", "Tunnels to"];
  return make("table", {}, make("caption", { class: "hidden", text: "Agents" }),
    make("thead", {}, make("tr", {}, ...columns.map((text) => make("th", { scope: "col", text })))),
    make("tbody", {}, ...rows.map((row) => make("tr", {}, ...row.map((text, i) => make("td", { class: "mono wrap", "data-label": columns[i], text }))))));
}
