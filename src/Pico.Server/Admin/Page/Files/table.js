import { KeyedList, make, setAttribute, setChildren, setText } from "./dom.js";
import { Pager } from "./paged.js";

const pageSize = 50;

/** A table. A column is `{ name, kind, cell(item) }`: `kind` is its class, and `cell` gives a text, an element or a list of both. */
export class Table {
  #rows;

  constructor(caption, columns, keyOf, kind = null) {
    const body = make("tbody");
    this.#rows = new KeyedList(body, keyOf, () => rowOf(columns));
    this.element = make("table", { class: kind, hidden: "" }, make("caption", { class: "hidden", text: caption }),
      make("thead", {}, make("tr", {}, ...columns.map((column) => make("th", { scope: "col", class: column.kind, text: column.name })))), body);
  }

  update(items) {
    this.#rows.update(items);
    this.element.hidden = items.length === 0;
  }
}

/** A tab's table, of which the server gives one page at a time. `empty` has the texts for no rows at all, and for none that match. */
export class PagedTable {
  #table;
  #pager;
  #texts;
  #empty = make("p", { class: "empty", text: "Waiting for the server" });
  #missing = make("p", { class: "missing", hidden: "" });

  constructor(parent, table, empty, onTurn) {
    this.#table = table;
    this.#texts = empty;
    this.#pager = new Pager(onTurn);
    parent.append(this.#missing, table.element, this.#empty, this.#pager.element);
  }

  query() {
    return { limit: pageSize, continue: this.#pager.cursor };
  }

  reset() {
    this.#pager.reset();
  }

  update(page, isFiltered) {
    this.#table.update(page.items);
    this.#empty.hidden = page.items.length > 0;
    setText(this.#empty, isFiltered ? this.#texts.filtered : this.#texts.all);
    this.#missing.hidden = !page.unanswered?.length;
    setText(this.#missing, `This list is incomplete: no response from ${page.unanswered?.join(", ")}.`);
    this.#pager.update(page.items.length, pageSize, page.matching ?? page.total, page.continue);
  }

  /** Shows why the server gives no list. */
  refuse(text) {
    this.update({ items: [], total: 0, continue: null }, true);
    setText(this.#empty, text);
  }
}

function rowOf(columns) {
  const cells = columns.map((column) => make("td", { class: column.kind, "data-label": column.kind === "name" ? null : column.name }));
  const element = make("tr", {}, ...cells);
  return {
    element,
    update: (item) => {
      setAttribute(element, "data-state", item.state ?? null);
      columns.forEach((column, i) => setChildren(cells[i], column.cell(item)));
    },
  };
}
