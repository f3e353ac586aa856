import { make, setText } from "./dom.js";
import { bytes, number } from "./format.js";
import { age, linkTo } from "./parts.js";
import { Table } from "./table.js";

const mostRows = 20;

// As pico status prints it: a revoked list would take " #" for the start of a comment.
const quoted = (subject) => (/^[\p{L}\p{N}][\p{L}\p{N}_.:/@|+=…-]*$/u.test(subject) ? subject : JSON.stringify(subject));

const columns = [
  {
    name: "Connected now",
    kind: "name",
    cell: (connection) => [
      make("div", { class: "mono subject", title: connection.tokenFingerprint, text: connection.subject ? quoted(connection.subject) : "no subject" }),
      make("div", { class: "sub", text: `${connection.client} via ${connection.entrance} on ${connection.node}` }),
    ],
  },
  { name: "Endpoint", kind: "wrap", cell: (connection) => linkTo("endpoints", connection.endpoint) },
  { name: "Destination", kind: "mono wrap", cell: (connection) => connection.destination ?? "–" },
  { name: "Age", kind: "number", cell: (connection) => age(connection.openedAt) },
  { name: "From client", kind: "number", cell: (connection) => bytes(connection.bytesIn) },
  { name: "To client", kind: "number", cell: (connection) => bytes(connection.bytesOut) },
];

/** Who is connected to one customer now, at any node: the oldest connections, and what the list lacks. */
export class CustomerConnections {
  #table = new Table("Open connections", columns, (connection) => `${connection.node} ${connection.number}`, "connections");
  #more = make("p", { class: "more", hidden: "" });
  #missing = make("p", { class: "missing", hidden: "" });
  #customer;

  constructor(customer) {
    this.#customer = customer;
    this.path = `status/connections?${new URLSearchParams({ scope: "cluster", customer, limit: mostRows })}`;
    this.elements = [this.#table.element, this.#more, this.#missing];
  }

  update(page) {
    this.#table.update(page.items);
    this.#more.hidden = !page.continue;
    setText(this.#more, `Showing the oldest ${page.items.length} of ${number(page.matching)} connections. To list them all, run: pico status connections --customer ${this.#customer}`);
    this.#missing.hidden = !page.unanswered?.length;
    setText(this.#missing, `Connections on ${page.unanswered?.join(", ")} are not shown: the server did not respond.`);
  }
}
