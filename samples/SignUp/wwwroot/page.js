const find = (id) => document.getElementById(id);

// The reasons of the record's condition Ready, in words for the customer. Its messages are for your operators.
const states = {
  NotConnected: "Waiting for your agent…",
  Pending: "Your agent is connecting…",
  Ready: "Your network is connected.",
  ServiceUnreachable: "Your agent is connected, but cannot reach the service. Check the address in the file.",
  NotRegistered: "Your agent is connected, but does not offer the service. Check the file.",
  Suspended: "We have paused this connection.",
  Deleted: "We have removed this connection.",
};

let statuses;

async function post(path, body) {
  const response = await fetch(path, { method: "POST", headers: { "Content-Type": "application/json" }, body: JSON.stringify(body) });
  const answer = await response.json().catch(() => ({}));
  if (!response.ok)
    throw new Error(answer.detail ?? "That did not work. Please try again.");
  return answer;
}

// The answer comes from the customer's network, so it is shown as text and never as HTML.
async function query() {
  find("result").hidden = false;
  find("summary").textContent = "Testing…";
  find("answer").textContent = "";
  try {
    const { status, text } = await post("api/network/query");
    find("summary").textContent = `It responded with status ${status}.`;
    find("answer").textContent = text;
  } catch (error) {
    find("summary").textContent = error.message;
  }
}

function show(state) {
  const isNews = find("status").dataset.state !== state;
  find("status").dataset.state = state;
  find("status").textContent = states[state] ?? `Something is wrong on our side (${state}). Please contact us.`;
  if (isNews && state === "Ready")
    query();
}

function follow(fileName) {
  find("install").hidden = false;
  find("result").hidden = true;
  find("command").textContent = `sudo ./pico-agent install ${fileName}`;
  show("NotConnected");
  statuses?.close();
  statuses = new EventSource("api/network/status");
  statuses.onmessage = (event) => show(event.data);
}

find("again").onclick = query;

find("form").onsubmit = async (event) => {
  event.preventDefault();
  find("problem").textContent = "";
  find("create").disabled = true;
  try {
    const file = await post("api/network", { service: find("service").value });
    find("download").href = URL.createObjectURL(new Blob([file.content], { type: "application/yaml" }));
    find("download").download = file.name;
    find("offer").hidden = false;
    follow(file.name);
  } catch (error) {
    find("problem").textContent = error.message;
  } finally {
    find("create").disabled = false;
  }
};

// A visitor who comes back sees the status again.
const known = await fetch("api/network");
if (known.ok) {
  const { name, service } = await known.json();
  find("service").value = service;
  follow(`${name}.yaml`);
}
