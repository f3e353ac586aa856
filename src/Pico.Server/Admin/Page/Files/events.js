import { KeyedList, make } from "./dom.js";
import { clock, number } from "./format.js";
import { secondsSince } from "./parts.js";

/** What happened lately at any node, the latest first, in the list `element`. */
export class Events {
  #items;

  constructor(element) {
    this.element = element;
    this.#items = new KeyedList(element, (event) => (event ? `${event.node} ${event.id}` : ""), (event) => ({ element: itemOf(event), update: () => {} }));
  }

  update(events) {
    const shown = events.filter((event, i) => !events.slice(i + 1).some((earlier) => isTwin(event, earlier)));
    this.#items.update(shown.length ? shown : [null]);
  }
}

// An agent has two tunnels, which come and go together.
const tunnelKinds = ["agentConnected", "agentLeft", "agentLost"];
const isTwin = (event, earlier) => tunnelKinds.includes(event.kind) && earlier.kind === event.kind && earlier.subject === event.subject
  && earlier.customer === event.customer && !event.suppressed && new Date(event.at) - new Date(earlier.at) < 2000;

function itemOf(event) {
  if (!event)
    return make("li", { class: "empty", text: "No recent events." });
  const at = new Date(event.at);
  const more = event.suppressed ? ` (and ${number(event.suppressed)} similar earlier events)` : "";
  return make("li", { "data-level": event.level, "data-kind": event.kind, class: secondsSince(event.at) < 5 ? "new" : null },
    make("span", { class: "mark", "aria-hidden": "true" }),
    make("span", { class: "message", title: event.message }, ...sentenceOf(event), more),
    make("time", { datetime: event.at, text: clock(at), title: `${at.toLocaleString()} on ${event.node}` }));
}

// The message is a whole sentence, so it needs no headline. Its subject is bold, and comes first if the sentence does not name it.
function sentenceOf({ message, subject }) {
  const text = message.replace(/ \([0-9a-f]{32}\)/, "");
  if (!subject)
    return [text];
  const bold = make("strong", { text: subject });
  const start = ` ${text}`.indexOf(` ${subject} `);
  return start < 0 ? [bold, `: ${text}`] : [text.slice(0, start), bold, text.slice(start + subject.length)];
}
