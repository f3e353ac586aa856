import { makeSvg } from "./dom.js";
import { shortNames } from "./names.js";

const mostRows = 8;
const labelLength = 14;

/** Draws the peer links from the first node to the others. A few nodes get a row and a label each; more form a ring without labels. */
export function mapOf(nodes) {
  const [self, ...others] = nodes;
  const hasRows = others.length <= mostRows;
  const from = { x: hasRows ? 44 : 110, y: 75 };
  const places = others.map((node, i) => ({ node, ...(hasRows ? inRow : inRing)(i, others.length) }));
  const names = shortNames(nodes.map((n) => n.id), labelLength);
  const label = `Links from ${self.id} to ${others.map((n) => `${n.id} (${n.state}, link ${n.link})`).join(", ")}`;
  return makeSvg("svg", { viewBox: "0 0 220 150", role: "img", "aria-label": label },
    ...places.map(({ node, x, y }) => makeSvg("line", { class: node.link, x1: from.x, y1: from.y, x2: x, y2: y })),
    ...places.map(({ node, x, y }) => makeSvg("circle", { class: node.state, cx: x, cy: y, r: 8 }, titleOf(node))),
    makeSvg("circle", { class: `${self.state} self`, cx: from.x, cy: from.y, r: 11 }, titleOf(self)),
    ...(hasRows ? [
      makeSvg("text", { class: "self", x: from.x, y: from.y + 28, text: names.get(self.id) }),
      ...places.map(({ node, x, y }) => makeSvg("text", { x: x + 12, y: y + 3, text: names.get(node.id) })),
    ] : []));
}

const inRow = (i, count) => ({ x: 120, y: 75 + (i - (count - 1) / 2) * Math.min(56, 144 / count) });

const inRing = (i, count) => ({ x: 110 + 90 * Math.sin(i / count * 2 * Math.PI), y: 75 - 62 * Math.cos(i / count * 2 * Math.PI) });

const titleOf = (node) => makeSvg("title", { text: `${node.id}: ${node.state}` });
