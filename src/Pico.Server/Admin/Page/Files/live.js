// The Admin API, polled. A browser opens six connections to a server for all of its windows together, so the page holds none open.

const tokenName = "pico.token";
const second = 1000;
const longestPause = 3 * second;
const patience = 5 * second; // with the longest pause, what counts as live is at most 8 s old
const deadline = 20 * second; // a slow answer still counts, but a dead connection must be given up

const views = new Map();
let onChange = () => {};

export const token = {
  get: () => sessionStorage.getItem(tokenName),
  set: (value) => sessionStorage.setItem(tokenName, value),
  forget: () => sessionStorage.removeItem(tokenName),
};

/** A problem (RFC 9457) that the node answered with. */
export class Problem extends Error {
  constructor(status, code, detail) {
    super(detail);
    this.status = status;
    this.code = code;
  }
}

// Agents choose their names. Nothing in one may reverse the text after it, or be invisible; scripts and emoji need the two joiners.
const hidden = /(?![\u200c\u200d\n])[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/gu;
const parse = (json) => JSON.parse(json, (_, value) => (typeof value === "string" ? value.replace(hidden, "?") : value));

/** Gets JSON. Throws Problem. */
export async function get(path, ended = new AbortController().signal) {
  try {
    return parse(await (await request(path, AbortSignal.any([ended, AbortSignal.timeout(deadline)]))).text());
  } catch (error) {
    throw error instanceof Problem ? error : error instanceof SyntaxError ? unreadable(error) : noAnswer();
  }
}

/** Calls `listener(views)` when a view's freshness may have changed. A view has a `name`, `isWaiting`, and a `problem` while it fails. */
export function watchViews(listener) {
  onChange = () => listener([...views.values()]);
}

/**
 * Keeps a view up to date, whatever fails, until it is stopped or another one takes its name. `show(data)` gets each answer.
 * `options.refused(problem)` shows a 400 or 404 in the place of the data. `options.period` is the least time between two requests.
 * A hidden page asks only every `options.hiddenPeriod`, or not at all.
 */
export function poll(name, path, show, options = {}) {
  views.get(name)?.end.abort();
  const view = { name, isWaiting: true, problem: null, end: new AbortController() };
  views.set(name, view);
  onChange();
  run(view, path, show, options);
}

/** Stops the views whose names begin with `prefix`. */
export function stop(prefix = "") {
  for (const view of [...views.values()].filter(({ name }) => name.startsWith(prefix))) {
    view.end.abort();
    views.delete(view.name);
  }

  onChange();
}

async function run(view, path, show, { refused, period = second, hiddenPeriod }) {
  const ended = view.end.signal;
  const report = (change) => ended.aborted || onChange(Object.assign(view, change));
  while (!ended.aborted) {
    const began = performance.now();
    const late = setTimeout(() => report({ problem: noAnswer() }), patience);
    const problem = await refresh(path, show, refused, ended);
    clearTimeout(late);
    report({ isWaiting: false, problem });

    // An expensive answer is asked for less often. All views and windows ask on the full second, so the server queries its peers once for them.
    const wait = Math.min(Math.max(period, 20 * (performance.now() - began)), longestPause);
    await pause(Math.ceil(wait / second) * second - (Date.now() % second), ended);
    if (document.hidden) {
      report({ isWaiting: true });
      await pause(hiddenPeriod, ended);
    }
  }
}

// Returns the problem that has left the view as it was; null if the view is up to date.
async function refresh(path, show, refused, ended) {
  try {
    const data = await get(path, ended);
    ended.throwIfAborted();
    show(data);
  } catch (error) {
    if (ended.aborted)
      return null;
    if (!(error instanceof Problem)) {
      reportError(error);
      return unreadable(error);
    }

    if (!refused || ![400, 404].includes(error.status))
      return error;
    refused(error);
  }

  return null;
}

const noAnswer = () => new Problem(0, "", "The server does not respond.");

const unreadable = (error) => new Problem(500, "", `The page cannot show the server's response. Reload it if the server was upgraded. (${error.message})`);

// A header cannot hold every character, and fetch reports that as it does a lost connection.
function authorization() {
  const value = token.get();
  if (value === "")
    throw new Problem(401, "", "The token is empty.");
  if (/[^!-~]/.test(value))
    throw new Problem(401, "", "The token contains a space, an invisible character or one like “…”. Copy it again, in full.");
  return `Bearer ${value}`;
}

async function request(path, signal) {
  const accept = "application/json";
  const hasToken = token.get() !== null;
  const headers = hasToken ? { accept, authorization: authorization() } : { accept };
  const response = await fetch(path, { headers, signal, cache: "no-store", credentials: "same-origin" });
  const type = response.headers.get("content-type") ?? "no content type";
  if (response.ok && type.startsWith(accept))
    return response;
  if (response.ok)
    throw new Problem(502, "", `The response is not from Pico (${type}). If a proxy asks you to log in, reload the page.`);
  if (response.status === 431 && hasToken)
    throw new Problem(401, "", "The token is too long.");
  const problem = await response.json().catch(() => ({}));
  const detail = problem.detail ?? `The server returned status ${response.status}.`;
  throw new Problem(response.status, problem.code ?? "", response.status === 401 ? `The server refused the token: ${detail.replace(/\.?$/, ".")}` : detail);
}

// Ends early when the page becomes visible. Without `milliseconds`, it ends only then.
function pause(milliseconds, ended) {
  const over = new AbortController();
  const signal = AbortSignal.any([ended, over.signal]);
  const timer = milliseconds === undefined ? 0 : setTimeout(() => over.abort(), milliseconds);
  document.addEventListener("visibilitychange", () => document.hidden || over.abort(), { signal });
  const aborted = signal.aborted ? Promise.resolve() : new Promise((resolve) => signal.addEventListener("abort", resolve));
  return aborted.then(() => clearTimeout(timer));
}
