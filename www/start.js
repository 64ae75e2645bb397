// Starts the page. It is a file of its own because many sites allow no scripts within a page.

// The build fills in how long the module is. A server may send it packed, and then says another length.
const BYTES = 1;
const said = document.getElementById("loading");
const korean = navigator.language.startsWith("ko");

/** Passes the module on, and says how much of it has come. */
function counted() {
  let come = 0;
  return new TransformStream({
    transform(chunk, passed) {
      come += chunk.length;
      const part = Math.min(99, Math.round((100 * come) / BYTES));
      said.textContent = korean ? `\ud074\ub7ec\uc2a4\ud130\ub97c \ubd88\ub7ec\uc624\ub294 \uc911: ${part} %` : `Starting a cluster of five: ${part} %`;
      passed.enqueue(chunk);
    },
  });
}

async function start() {
  // The drawing comes first, so the large files are asked for only now.
  const { default: init } = await import("./otterkeeper.js");
  const [answer, place] = await Promise.all(["./otterkeeper_bg.wasm", "./place.txt"].map((file) => fetch(file)));
  if (!answer.ok) throw new Error(`otterkeeper_bg.wasm: ${answer.status}`);
  const headers = { "content-type": "application/wasm" };
  // A server answers with another text than a folder of files, and then the page begins with the server's cluster.
  const server = (await place.text()).trim();
  if (["server", "dev", "building"].includes(server)) document.documentElement.dataset.served = server;
  await init({ module_or_path: new Response(answer.body.pipeThrough(counted()), { headers }) });
  if (server === "building") await waitForNodes();
}

/** `cargo xtask play` serves the page while it builds the nodes, whose supervisor then takes over the port. */
async function waitForNodes() {
  const place = () => fetch("./place.txt").then((reply) => reply.text()).catch(() => "");
  do {
    await new Promise((done) => setTimeout(done, 1000));
  } while ((await place()).trim() !== "dev");
  document.documentElement.dataset.served = "dev";
  dispatchEvent(new Event("served"));
}

start().catch((error) => {
  if (said) said.textContent = String(error);
  throw error;
});
// After a trap the page's module cannot run, so this script shows the message (web/src/browser/panic_screen.rs).
const broken = document.getElementById("broken");
const look = (error) => { if (error instanceof WebAssembly.RuntimeError) broken.hidden = false; };
addEventListener("error", (event) => look(event.error));
addEventListener("unhandledrejection", (event) => look(event.reason));
broken.querySelector("a").addEventListener("click", () => setTimeout(() => location.reload()));
// Browsers allow a worker only over HTTPS or from this machine. Other pages need the network.
navigator.serviceWorker?.register("./worker.js").catch(() => {});
