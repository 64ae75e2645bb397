// Asynchronous functions of the browser. The page's module calls them, and they call back with the result.

/** Calls back with the bytes deflated, or with `undefined` where the browser cannot. */
export function deflate(bytes, done) {
  gather(bytes, () => new CompressionStream("deflate-raw"), Infinity).then(done, () => done());
}

/** Calls back with what was deflated: `undefined` if it is damaged, `null` if it is more than `most` bytes. */
export function inflate(bytes, most, done) {
  gather(bytes, () => new DecompressionStream("deflate-raw"), most).then(done, () => done());
}

async function gather(bytes, through, most) {
  const reader = new Blob([bytes]).stream().pipeThrough(through()).getReader();
  const parts = [];
  for (let size = 0; ; ) {
    const { done, value } = await reader.read();
    if (done) return new Uint8Array(await new Blob(parts).arrayBuffer());
    size += value.length;
    if (most < size) {
      reader.cancel().catch(() => {});
      return null;
    }
    parts.push(value);
  }
}

/**
 * Calls back with the address of the page that has another core, if it is published beside this one: in the folder
 * `cores`, and named in `cores.txt`. The list avoids requests for missing pages, which browsers report as errors.
 */
export async function seek(core, done) {
  const here = new URL(".", location.href);
  // A page in the folder `cores` has the others beside it.
  const home = /\/cores\/[0-9a-f]{12}\/$/.test(here.pathname) ? new URL("../../", here) : here;
  try {
    const list = await fetch(new URL("cores.txt", home), { cache: "no-cache", signal: AbortSignal.timeout(3_000) });
    const kept = list.ok && /^[0-9a-f]{12}$/.test(core) && (await list.text()).split("\n").includes(core);
    if (kept) done(new URL(`cores/${core}/index.html`, home).href + location.hash);
  } catch {
    // Without a network the other page cannot be opened.
  }
}

/**
 * Lets the opener or the embedding page send a file, which is too long for an address: `load` opens the bytes, and gives
 * the reason if it refuses them. Messages from other windows are ignored.
 */
export function hear(load) {
  const owners = [window.opener, window.parent].filter((owner) => owner && owner !== window);
  addEventListener("message", ({ source, origin, data }) => {
    if (!owners.includes(source) || data?.otterkeeper !== "load") return;
    const why = load(new Uint8Array(data.bytes instanceof ArrayBuffer ? data.bytes : 0));
    const answer = why ? { otterkeeper: "refused", why } : { otterkeeper: "loaded" };
    source.postMessage(answer, origin === "null" ? "*" : origin);
  });
  for (const owner of owners) owner.postMessage({ otterkeeper: "ready" }, "*");
}

/** Writes to the clipboard, and calls back with whether the browser allowed it. */
export async function copy(text, done) {
  const write = async () => navigator.clipboard.writeText(text);
  done(await write().then(() => true, () => false));
}

/** Begins a write to the clipboard during a click. The result finishes it like `copy`, or cancels it without a text. */
export function reserveClipboard() {
  let fill, cancel;
  const content = new Promise((resolve, reject) => ([fill, cancel] = [resolve, reject]));
  content.catch(() => {});
  const write = async () => navigator.clipboard.write([new ClipboardItem({ "text/plain": content })]);
  const written = write().then(() => true, () => false);
  return async (text, done) => {
    if (text === undefined) return cancel();
    fill(new Blob([text], { type: "text/plain" }));
    return (await written) ? done(true) : copy(text, done);
  };
}

/** How long the page waits before it asks again for the stream of a server that was lost, in ms. */
const AGAIN = 2_000;
/** After this silence, the page says that it hears nothing. A server reports twice a second. */
const SILENT = 4_000;
/** After this silence, it gives up its connections, which may never fail by themselves. */
const LOST = 10_000;

/** Cancels the requests to a server that is lost. */
let requests = new AbortController();

const bearer = (token) => (token ? { authorization: `Bearer ${token}` } : {});
const isJson = (answer) => answer.headers.get("content-type")?.startsWith("application/json");
const refusal = async (answer) => (isJson(answer) ? answer.json() : { message: await answer.text() });

/** Reads server-sent events until they end, or returns the refusal. An `EventSource` could not send the token. */
async function events(path, token, signal, heard) {
  const answer = await fetch(path, { headers: { ...bearer(token), accept: "text/event-stream" }, cache: "no-store", signal });
  if (!answer.ok) return refusal(answer);
  const reader = answer.body.pipeThrough(new TextDecoderStream()).getReader();
  for (let rest = ""; ; ) {
    const { done, value } = await reader.read();
    if (done) return;
    const lines = (rest + value).split("\n");
    rest = lines.pop();
    for (const line of lines) if (line.startsWith("data:")) heard(JSON.parse(line.slice("data:".length)));
  }
}

/**
 * Calls back with each state of the real cluster that the server streams, with its refusal, or with `undefined` while it
 * is silent. `token` gives the admin token for each attempt, and the result starts a new attempt. A page in the
 * background costs the servers nothing.
 */
export function follow(path, token, heard) {
  let stream, timers = [];
  const schedule = (...tasks) => {
    timers.forEach(clearTimeout);
    timers = tasks.map(([task, ms]) => setTimeout(task, ms));
  };
  const giveUp = () => {
    requests.abort();
    requests = new AbortController();
    start();
  };
  const listen = () => schedule([heard, SILENT], [giveUp, LOST]);
  const start = async () => {
    stream?.abort();
    if (document.hidden) return schedule();
    stream = new AbortController();
    const { signal } = stream;
    listen();
    const refused = await events(path, token(), signal, (state) => {
      listen();
      heard(state);
    }).catch((error) => {
      // A broken connection is a TypeError. Anything else is a fault of the page.
      if (!signal.aborted && !(error instanceof TypeError)) reportError(error);
    });
    if (signal.aborted) return;
    schedule([start, AGAIN]);
    heard(refused);
  };
  document.addEventListener("visibilitychange", start);
  start();
  return start;
}

/** Sends a request to the server, and calls back with its JSON or its bytes, or with `undefined` if it does not reply. */
export function ask(method, path, token, body, done) {
  const exchange = async () => {
    // The supervisor of `otterkeeper dev` outlives the node whose stream it relays.
    const signal = path.startsWith("api/v1/dev") ? undefined : requests.signal;
    const answer = await fetch(path, { method, headers: bearer(token), body: body || undefined, signal });
    if (!answer.ok) return refusal(answer);
    if (isJson(answer)) return answer.json();
    if (method === "GET") return new Uint8Array(await answer.arrayBuffer());
    if (answer.status !== 204) save(await answer.blob(), `${path.split("/").pop()}.otterkeeper`);
    return {};
  };
  exchange().then(done, () => done());
}

/** Has the browser save a file. */
export function save(blob, name) {
  const link = document.createElement("a");
  link.href = URL.createObjectURL(blob);
  link.download = name;
  link.click();
  // The browser has read the file by then.
  setTimeout(() => URL.revokeObjectURL(link.href), 10_000);
}

/**
 * Connects to the server as a client. `heard` gets the bytes of each message, before them the text of a refusal's
 * cause, and nothing at the end. The result sends bytes, as soon as the connection is open, and without any it closes it.
 */
export function connect(heard) {
  const socket = new WebSocket(new URL("ws?causes&level", location.href).href.replace(/^http/, "ws"));
  const early = [];
  socket.binaryType = "arraybuffer";
  socket.onopen = () => early.forEach((bytes) => socket.send(bytes));
  socket.onmessage = ({ data }) => heard(data);
  socket.onclose = () => heard();
  return (bytes) => {
    if (!bytes) socket.close();
    else if (socket.readyState === WebSocket.CONNECTING) early.push(bytes);
    else socket.send(bytes);
  };
}
