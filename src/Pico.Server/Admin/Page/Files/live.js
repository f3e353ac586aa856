// The Admin API as streams. Not by EventSource: that cannot send a token.

const tokenName = "pico.token";
const silence = 25_000; // the node says something every 15 s
const refresh = 3000;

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

// The server may answer these otherwise the next time.
const mayRetry = ({ status }) => status >= 500 || status === 408 || status === 429;

/** Gets JSON. Throws Problem. */
export async function get(path, signal) {
  return parse(await (await request(path, "application/json", signal)).text());
}

/**
 * Follows a path until the function that it gives is called: `handlers.message(name, data)` for each message, `handlers.lost()` when it breaks,
 * `handlers.problem(problem)` for what the node refuses. It connects again, for ever, after a growing, random pause, unless the request itself is wrong.
 */
export function follow(path, handlers) {
  const end = new AbortController();
  run(path, handlers, end.signal);
  return () => end.abort();
}

/** Gets a path every few seconds, until the function that it gives is called. After a failure, what was shown stays. */
export function poll(path, show) {
  const end = new AbortController();
  (async () => {
    while (!end.signal.aborted) {
      await get(path, AbortSignal.any([end.signal, AbortSignal.timeout(silence)])).then(show, () => {});
      await pause(refresh, end.signal);
    }
  })();
  return () => end.abort();
}

async function run(path, handlers, ended) {
  for (let failures = 0; !ended.aborted; failures++) {
    const attempt = new AbortController();
    const stop = () => attempt.abort();
    ended.addEventListener("abort", stop);
    let watch = setTimeout(stop, silence);
    try {
      const response = await request(path, "text/event-stream", attempt.signal);
      for await (const message of read(response.body)) {
        clearTimeout(watch);
        watch = setTimeout(stop, silence);
        failures = 0;
        if (message.data && !ended.aborted)
          deliver(message, handlers);
      }
    } catch (error) {
      if (ended.aborted)
        return;
      if (error instanceof Problem) {
        handlers.problem?.(error);
        if (!mayRetry(error))
          return;
      }
    } finally {
      clearTimeout(watch);
      ended.removeEventListener("abort", stop);
    }

    if (ended.aborted)
      return;
    handlers.lost?.();
    await pause(Math.min(500 * 2 ** Math.min(failures, 5), 10_000) * (0.5 + Math.random() / 2), ended);
  }
}

// Any other exception in a stream passes for a lost connection.
function deliver({ name, data }, handlers) {
  try {
    handlers.message(name, parse(data));
  } catch (error) {
    reportError(error);
    throw new Problem(500, "", `The page cannot show the server's response. Reload it if the server was upgraded. (${error.message})`);
  }
}

// A header cannot hold every character, and fetch reports that as it does a lost connection.
function authorization() {
  const value = token.get();
  if (value === "")
    throw new Problem(401, "", "The token is empty.");
  if (/[^!-~]/.test(value))
    throw new Problem(401, "", "The token contains a space, an invisible character or one like “…”. Copy it again, in full.");
  return `Bearer ${value}`;
}

async function request(path, accept, signal) {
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
  throw new Problem(response.status, problem.code ?? "", problem.detail ?? `The server returned status ${response.status}.`);
}

/** The messages of a stream (HTML Living Standard, section 9.2.6); comments are messages without data. */
async function* read(body) {
  let rest = "";
  const reader = body.pipeThrough(new TextDecoderStream()).getReader();
  while (true) {
    const { value, done } = await reader.read();
    if (done)
      return;
    const blocks = (rest + value).split("\n\n");
    rest = blocks.pop();
    for (const block of blocks) {
      const message = { name: "message", data: "" };
      for (const line of block.split("\n")) {
        const colon = line.indexOf(": ");
        const field = line.slice(0, colon);
        if (field === "event")
          message.name = line.slice(colon + 2);
        else if (field === "data")
          message.data += line.slice(colon + 2);
      }

      yield message;
    }
  }
}

function pause(milliseconds, ended) {
  return new Promise((resolve) => {
    const timer = setTimeout(resolve, milliseconds);
    ended.addEventListener("abort", () => { clearTimeout(timer); resolve(); }, { once: true });
  });
}
