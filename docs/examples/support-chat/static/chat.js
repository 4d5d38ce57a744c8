// Text reaches the page only through `textContent`, so that it is never parsed as HTML.
const $ = (id) => document.getElementById(id);

// The key is in the address, so a reload returns to the same chat.
if (!/^#[0-9a-f-]{36}$/.test(location.hash)) history.replaceState(null, "", `#${crypto.randomUUID()}`);
const chat = `chats/${location.hash.slice(1)}`;
window.onhashchange = () => location.reload();
let view = {};
let source = null;

async function request(path, body) {
  const headers = { "Content-Type": "application/json" };
  const response = await fetch(chat + path, body && { method: "POST", headers, body: JSON.stringify(body) })
    .catch(() => { throw new Error("The server cannot be reached."); });
  if (response.ok) return response.json();
  const { detail } = await response.json().catch(() => ({}));
  throw new Error(typeof detail === "string" ? detail : `The request failed (${response.status}).`);
}

async function post(path, body) {
  try {
    await request(path, body);
    $("error").textContent = "";
    return true;
  } catch (error) {
    $("error").textContent = error.message;
    return false;
  }
}

function scrollDown() {
  $("log").scrollTop = $("log").scrollHeight;
}

function follow(stream) {
  source?.close();
  $("draft").textContent = "";
  $("draft").hidden = !stream;
  if (!stream) return;
  source = new EventSource(`${chat}/answer`);
  source.onmessage = ({ data }) => {
    const { text, start } = JSON.parse(data);
    $("draft").textContent = (start ? "" : $("draft").textContent) + text;
    scrollDown();
  };
}

function show(next) {
  $("status").textContent = next.approval ? "Our staff are reviewing your refund." : "";
  if (JSON.stringify(next) === JSON.stringify(view)) return;
  if (next.stream !== view.stream) follow(next.stream);
  view = next;
  $("lines").replaceChildren(...view.lines.map(({ speaker, text }) =>
    Object.assign(document.createElement("p"), { className: speaker, textContent: text })));
  $("request").textContent = view.approval
    ? `The agent wants to refund order ${view.approval.order}.`
    : "No refund is waiting.";
  $("decision").hidden = !view.approval;
  scrollDown();
}

$("form").onsubmit = async (event) => {
  event.preventDefault();
  const text = $("text").value;
  $("text").value = "";
  if (!await post("/messages", { text })) $("text").value ||= text;
};
const decide = (approved) => post(`/approvals/${encodeURIComponent(view.approval.id)}`, { approved });
$("approve").onclick = () => decide(true);
$("decline").onclick = () => decide(false);

for (;;) {
  await request("").then(show, (error) => { $("status").textContent = error.message; });
  await new Promise((resolve) => setTimeout(resolve, 300));
}
